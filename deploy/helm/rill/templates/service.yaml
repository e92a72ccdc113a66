apiVersion: v1
kind: Service
metadata:
  name: {{ include "rill.name" . }}
  labels: {{ include "rill.labels" . }}
spec:
  clusterIP: None
  # The nodes find each other by this name before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{ include "rill.labels" . }}
  ports:
    - {name: client, port: 2113}
    - {name: tcp, port: 1113}
    - {name: replication, port: 1112}
