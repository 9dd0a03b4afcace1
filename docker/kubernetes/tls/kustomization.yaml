# TLS for clients and between the nodes. The Secret martlet-tls has tls.crt, tls.key and ca.crt.
# docs/setup/kubernetes.md#tls is the manual.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pods.yaml
# It tells the pods of archive.yaml and restore.yaml to use TLS.
configMapGenerator:
  - name: martlet-tls
    literals: [ca-file=/etc/martlet/tls/ca.crt]
    options: {disableNameSuffixHash: true}
