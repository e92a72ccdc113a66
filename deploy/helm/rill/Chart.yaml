apiVersion: v2
name: rill
description: An event store for the clients of KurrentDB and Event Store, as one node or a cluster
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
