# Encryption at rest, with the file store.key of the Secret martlet-key. A pod converts a plain
# store before it starts its node. docs/setup/kubernetes.md#encryption is the manual.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pods.yaml
