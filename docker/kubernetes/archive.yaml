# A continuous, encrypted backup of the cluster of martlet.yaml into S3.
# docs/setup/kubernetes.md#archive-and-restore is the manual.
# Name your image, bucket, endpoint and region below.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: martlet-archive
  labels: {app.kubernetes.io/name: martlet-archive}
spec:
  # A rollout runs two writers for a moment, which is safe.
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: martlet-archive}
  template:
    metadata:
      labels: {app.kubernetes.io/name: martlet-archive, martlet-client: "true"}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: archive
          image: martlet:latest
          imagePullPolicy: IfNotPresent
          command: [martlet, archive, run, "s3://backups/shop"]
          env:
            # An address without a scheme means https if the component tls names an authority.
            - {name: MARTLET_URL, value: "martlet:7171"}
            - name: MARTLET_TLS_CA
              valueFrom: {configMapKeyRef: {name: martlet-tls, key: ca-file, optional: true}}
            - {name: MARTLET_S3_ENDPOINT, value: "https://s3.example.org"}
            - {name: MARTLET_S3_REGION, value: eu-central-1}
            - {name: MARTLET_S3_CREDENTIALS_FILE, value: /etc/martlet-archive/s3.toml}
            - {name: MARTLET_ARCHIVE_KEY_FILE, value: /etc/martlet-archive/archive.key}
            - {name: MARTLET_TOKEN_FILE, value: /etc/martlet-archive/token}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/martlet-archive, readOnly: true}
            - {name: authority, mountPath: /etc/martlet/tls, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: martlet-archive, defaultMode: 0440}
        - name: authority
          secret: {secretName: martlet-tls, optional: true, items: [{key: ca.crt, path: ca.crt}]}
