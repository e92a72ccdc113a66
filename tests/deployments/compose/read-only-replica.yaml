# Three voting nodes, seeded by name, and a fourth that only reads.
x-settings: &settings
  KURRENTDB_INSECURE: "true"
  KURRENTDB_CLUSTER_SIZE: "3"
  KURRENTDB_DISCOVER_VIA_DNS: "false"
  KURRENTDB_GOSSIP_SEED: node1:2113,node2:2113,node3:2113

services:
  reader:
    image: rill
    environment:
      <<: *settings
      KURRENTDB_READ_ONLY_REPLICA: "true"
      KURRENTDB_NODE_HOST_ADVERTISE_AS: reader
  node1: {image: rill, environment: *settings}
  node2: {image: rill, environment: *settings}
  node3: {image: rill, environment: *settings}
