# Your choices for martlet.yaml. docs/setup/kubernetes.md is the manual.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [martlet.yaml]
# The image is in no registry: build it with `make docker`, push it, and name it here.
images:
  - name: martlet
    newName: martlet
    newTag: "latest"
# Change the number here. The next `kubectl apply` would undo a `kubectl scale`.
replicas:
  - name: martlet
    count: 3
components:
#  - tls
#  - encryption
#  - shared-hosts
