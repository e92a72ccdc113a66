apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "rill.name" . }}
  labels: {{ include "rill.labels" . }}
  annotations: {{ toJson .Values.serviceAccountAnnotations }}
automountServiceAccountToken: {{ toJson .Values.settings | contains "/run/secrets/kubernetes.io/serviceaccount/" }}
