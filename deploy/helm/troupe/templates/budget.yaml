apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "troupe.labels" . }}
spec:
  maxUnavailable: 1
  # While the database is away no node is ready. That must not block the drain of a machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "troupe.labels" . }}
