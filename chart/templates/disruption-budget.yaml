apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "keelson.name" . | quote }}
  labels: {{ include "keelson.labels" . }}
spec:
  minAvailable: 2
  selector: { matchLabels: {{ include "keelson.labels" . }} }
