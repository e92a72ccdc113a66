{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "rill.name" . }}
  labels: {{ include "rill.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "rill.labels" . }}
{{- end }}
