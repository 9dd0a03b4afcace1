apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: martlet
spec:
  template:
    spec:
      containers:
        - name: martlet
          env:
            # A patch moves its variables to the front, and $(POD) needs an earlier definition.
            - name: POD
            - name: NAMESPACE
            - {name: SERVICE, value: "https://martlet:7171"}
            - {name: MARTLET_ADVERTISE, value: "https://$(POD).martlet-peers.$(NAMESPACE).svc:7171"}
            - {name: MARTLET_INSECURE, $patch: delete}
            - {name: MARTLET_TLS_CERT, value: /etc/martlet/tls/tls.crt}
            - {name: MARTLET_TLS_KEY, value: /etc/martlet/tls/tls.key}
            - {name: MARTLET_PEER_CA, value: /etc/martlet/tls/ca.crt}
            # These are for the commands in the pod.
            - {name: MARTLET_URL, value: "https://localhost:7171"}
            - {name: MARTLET_TLS_CA, value: /etc/martlet/tls/ca.crt}
          startupProbe:
            httpGet: {scheme: HTTPS}
          livenessProbe:
            httpGet: {scheme: HTTPS}
          readinessProbe:
            httpGet: {scheme: HTTPS}
          volumeMounts:
            - {name: tls, mountPath: /etc/martlet/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: martlet-tls, defaultMode: 0440}
