# Three nodes on one machine, with TLS and accounts. Build the image first.
#
#   ADMIN_PASSWORD=... OPS_PASSWORD=... docker compose up --wait
#
# The first start writes certificates to ./certs. Clients connect to
# kurrentdb://admin:PASSWORD@localhost:2111,localhost:2112,localhost:2113?tlsCaFile=certs/ca/ca.crt
x-node: &node
  image: rill
  depends_on:
    certificates:
      condition: service_completed_successfully
  restart: unless-stopped
  stop_grace_period: 1m

x-settings: &settings
  KURRENTDB_CLUSTER_SIZE: "3"
  KURRENTDB_DISCOVER_VIA_DNS: "false"
  KURRENTDB_RUN_PROJECTIONS: All
  KURRENTDB_DEFAULT_ADMIN_PASSWORD: ${ADMIN_PASSWORD:?choose a password for admin}
  KURRENTDB_DEFAULT_OPS_PASSWORD: ${OPS_PASSWORD:?choose a password for ops}
  KURRENTDB_CERTIFICATE_FILE: /certs/node/node.crt
  KURRENTDB_CERTIFICATE_PRIVATE_KEY_FILE: /certs/node/node.key
  KURRENTDB_TRUSTED_ROOT_CERTIFICATES_PATH: /certs/ca
  KURRENTDB_ADVERTISE_HOST_TO_CLIENT_AS: localhost

services:
  certificates:
    image: rill
    entrypoint: [/make-certificates.sh, /certs, node1, node2, node3]
    environment:
      KEY_OWNER: rill
    healthcheck:
      disable: true
    volumes:
      - ../make-certificates.sh:/make-certificates.sh:ro
      - ./certs:/certs

  node1:
    <<: *node
    environment:
      <<: *settings
      KURRENTDB_GOSSIP_SEED: node2:2113,node3:2113
      KURRENTDB_REPLICATION_HOST_ADVERTISE_AS: node1
      KURRENTDB_ADVERTISE_NODE_PORT_TO_CLIENT_AS: "2111"
    ports:
      - 127.0.0.1:2111:2113
    volumes:
      - data1:/var/lib/rill
      - ./certs/ca/ca.crt:/certs/ca/ca.crt:ro
      - ./certs/node1:/certs/node:ro

  node2:
    <<: *node
    environment:
      <<: *settings
      KURRENTDB_GOSSIP_SEED: node1:2113,node3:2113
      KURRENTDB_REPLICATION_HOST_ADVERTISE_AS: node2
      KURRENTDB_ADVERTISE_NODE_PORT_TO_CLIENT_AS: "2112"
    ports:
      - 127.0.0.1:2112:2113
    volumes:
      - data2:/var/lib/rill
      - ./certs/ca/ca.crt:/certs/ca/ca.crt:ro
      - ./certs/node2:/certs/node:ro

  node3:
    <<: *node
    environment:
      <<: *settings
      KURRENTDB_GOSSIP_SEED: node1:2113,node2:2113
      KURRENTDB_REPLICATION_HOST_ADVERTISE_AS: node3
      KURRENTDB_ADVERTISE_NODE_PORT_TO_CLIENT_AS: "2113"
    ports:
      - 127.0.0.1:2113:2113
    volumes:
      - data3:/var/lib/rill
      - ./certs/ca/ca.crt:/certs/ca/ca.crt:ro
      - ./certs/node3:/certs/node:ro

volumes:
  data1:
  data2:
  data3:
