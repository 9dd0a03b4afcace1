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
            - {name: MARTLET_ENCRYPTION_KEY_FILE, value: /etc/martlet/key/store.key}
          volumeMounts:
            - {name: key, mountPath: /etc/martlet/key, readOnly: true}
      volumes:
        - name: key
          secret: {secretName: martlet-key, defaultMode: 0440}
