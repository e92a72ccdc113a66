{{/* As a subchart, it shares the release's name with the application. */}}
{{- define "rill.name" -}}
{{ .Release.Name }}{{ if not .Chart.IsRoot }}-{{ .Chart.Name }}{{ end }}
{{- end }}

{{- define "rill.host" -}}
{{ include "rill.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "rill.tlsSecret" -}}
{{ .Values.tls.secret | default (printf "%s-tls" (include "rill.name" .)) }}
{{- end }}

{{- define "rill.passwordSecret" -}}
{{ .Values.passwordSecret | default (printf "%s-passwords" (include "rill.name" .)) }}
{{- end }}

{{- define "rill.labels" -}}
{"app.kubernetes.io/name": "rill", "app.kubernetes.io/instance": {{ include "rill.name" . | quote }}}
{{- end }}
