{{- if not (or .Values.insecure .Values.tls.secret) }}
{{- $name := include "rill.name" . }}
{{- $host := include "rill.host" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{ include "rill.labels" . }}
spec:
  secretName: {{ include "rill.tlsSecret" . }}
  # Nodes admit each other by their common name.
  commonName: {{ printf "%s.%s" $name .Release.Namespace | trunc 64 }}
  dnsNames:
    {{- range list $host (printf "%s.%s" $host .Values.clusterDomain) }}
    - {{ . }}
    - "*.{{ . }}"
    {{- end }}
    {{- range concat (list $name "localhost") .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
  usages: [digital signature, key encipherment, server auth, client auth]
  privateKey: {rotationPolicy: Always}
  issuerRef: {{ .Values.tls.issuerRef | default (dict "name" $name) | toJson }}
{{- if not .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  labels: {{ include "rill.labels" . }}
spec:
  ca: {secretName: {{ $name }}-ca}
---
# Only cert-manager reads this Secret: no pod gets the authority's key.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels: {{ include "rill.labels" . }}
spec:
  isCA: true
  secretName: {{ $name }}-ca
  commonName: {{ $name }} CA
  duration: 87600h
  # Certificates from before a renewal stay valid.
  privateKey: {rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{ include "rill.labels" . }}
spec:
  selfSigned: {}
{{- end }}
{{- end }}
