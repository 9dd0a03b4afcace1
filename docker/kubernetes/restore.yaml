# Restores the archive of archive.yaml into the new cluster of martlet.yaml.
# docs/setup/kubernetes.md#archive-and-restore is the manual.
# Name your image, bucket, endpoint and region below.
apiVersion: batch/v1
kind: Job
metadata:
  name: martlet-restore
  labels: {app.kubernetes.io/name: martlet-restore}
spec:
  # The command itself outlasts the failure of a node. After any other failure, its log says how to
  # continue: a new pod might choose another moment, or repeat a restore that is complete.
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: martlet-restore, martlet-client: "true"}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: martlet:latest
          imagePullPolicy: IfNotPresent
          command: [martlet, restore]
          args:
            - --archive=s3://backups/shop
            - --temp-dir=/var/tmp/restore
          env:
            # An address without a scheme means https if the component tls names an authority.
            - {name: MARTLET_URL, value: "martlet:7171"}
            - name: MARTLET_TLS_CA
              valueFrom: {configMapKeyRef: {name: martlet-tls, key: ca-file, optional: true}}
            - {name: MARTLET_S3_ENDPOINT, value: "https://s3.example.org"}
            - {name: MARTLET_S3_REGION, value: eu-central-1}
            - {name: MARTLET_S3_CREDENTIALS_FILE, value: /etc/martlet-archive/s3.toml}
            - {name: MARTLET_ARCHIVE_KEY_FILE, value: /etc/martlet-archive/archive.key}
            - {name: MARTLET_TOKEN_FILE, value: /etc/martlet-restore/token}
          resources:
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/martlet-archive, readOnly: true}
            - {name: authority, mountPath: /etc/martlet/tls, readOnly: true}
            - {name: token, mountPath: /etc/martlet-restore, readOnly: true}
            - {name: scratch, mountPath: /var/tmp/restore}
      volumes:
        # It needs room for the changes since the last full backup.
        - name: scratch
          emptyDir: {}
        # The admin token of the new cluster, from martlet.yaml.
        - name: token
          secret: {secretName: martlet-join, defaultMode: 0440}
        - name: secrets
          secret: {secretName: martlet-archive, defaultMode: 0440}
        - name: authority
          secret: {secretName: martlet-tls, optional: true, items: [{key: ca.crt, path: ca.crt}]}
