# Lets pods share a host, whose loss may then stop the cluster.
# docs/setup/kubernetes.md#hosts-and-drains is the manual.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pods.yaml
