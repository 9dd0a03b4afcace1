apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: martlet
spec:
  template:
    metadata:
      labels: {martlet-shares-host: "true"}
    spec:
      affinity: null
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a control plane counts as an empty host, and no worker gets a second pod.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: martlet}
