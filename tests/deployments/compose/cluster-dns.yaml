# Three nodes with the same settings, which share a DNS name and have no fixed addresses.
x-node: &node
  image: rill
  environment:
    KURRENTDB_INSECURE: "true"
    KURRENTDB_CLUSTER_SIZE: "3"
    KURRENTDB_CLUSTER_DNS: nodes.test
  networks:
    default: {aliases: [nodes.test]}

services:
  node1:
    <<: *node
    volumes: ["data1:/var/lib/kurrentdb"]
  node2:
    <<: *node
    volumes: ["data2:/var/lib/kurrentdb"]
  node3:
    <<: *node
    volumes: ["data3:/var/lib/kurrentdb"]
