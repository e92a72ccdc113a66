{{- $name := include "rill.name" . }}
{{- $labels := merge (include "rill.labels" . | fromJson) .Values.monitoring.labels | toJson }}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ include "rill.labels" . }}
  endpoints:
    - port: client
      # The alerts need one job for each cluster, and an instance that outlives a pod's address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: "{{ .Release.Namespace }}/{{ $name }}"}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- if not .Values.insecure }}
      scheme: https
      tlsConfig:
        serverName: {{ include "rill.host" . }}
        ca:
          secret: {name: {{ include "rill.tlsSecret" . }}, key: ca.crt}
      basicAuth:
        username: {name: {{ $name }}-monitoring, key: username}
        password: {name: {{ include "rill.passwordSecret" . }}, key: ops}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-monitoring
  labels: {{ include "rill.labels" . }}
stringData: {username: ops}
{{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec: {{ .Files.Get "alerts.yml" | nindent 2 }}
{{- end }}
