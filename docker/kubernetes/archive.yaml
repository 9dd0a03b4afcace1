# A continuous, encrypted backup of the cluster of martlet.yaml into S3.
# docs/operations/backup.md is the manual.
# Name your image, bucket, endpoint and region below, and keep a copy of the key elsewhere.
#
#   (umask 077; set -C; openssl rand -hex 32 > archive.key)
#   martlet token create archive --role backup --file archive.token
#   kubectl create secret generic martlet-archive --from-file=archive.key --from-file=s3.toml \
#     --from-file=token=archive.token
#   kubectl apply -f docker/kubernetes/archive.yaml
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
            - {name: MARTLET_URL, value: "http://martlet:7171"}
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
      volumes:
        - name: secrets
          secret: {secretName: martlet-archive, defaultMode: 0440}
