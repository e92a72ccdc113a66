# Three nodes with TLS and fixed addresses. Each is told the other two.
x-settings: &settings
  EVENTSTORE_CLUSTER_SIZE: "3"
  EVENTSTORE_DISCOVER_VIA_DNS: "false"
  EVENTSTORE_INT_TCP_PORT: "1112"
  EVENTSTORE_TRUSTED_ROOT_CERTIFICATES_PATH: /certs/ca
  EVENTSTORE_ADVERTISE_HOST_TO_CLIENT_AS: 127.0.0.1

services:
  node1:
    image: rill
    environment:
      <<: *settings
      EVENTSTORE_INT_IP: 172.29.0.11
      EVENTSTORE_GOSSIP_SEED: 172.29.0.12:2113,172.29.0.13:2113
      EVENTSTORE_CERTIFICATE_FILE: /certs/node1/node.crt
      EVENTSTORE_CERTIFICATE_PRIVATE_KEY_FILE: /certs/node1/node.key
      EVENTSTORE_ADVERTISE_HTTP_PORT_TO_CLIENT_AS: "2111"
    ports: ["2111:2113"]
    volumes: ["./certs:/certs", "data1:/var/lib/eventstore"]
    networks:
      default: {ipv4_address: 172.29.0.11}
  node2:
    image: rill
    environment:
      <<: *settings
      EVENTSTORE_INT_IP: 172.29.0.12
      EVENTSTORE_GOSSIP_SEED: 172.29.0.11:2113,172.29.0.13:2113
      EVENTSTORE_CERTIFICATE_FILE: /certs/node2/node.crt
      EVENTSTORE_CERTIFICATE_PRIVATE_KEY_FILE: /certs/node2/node.key
      EVENTSTORE_ADVERTISE_HTTP_PORT_TO_CLIENT_AS: "2112"
    ports: ["2112:2113"]
    volumes: ["./certs:/certs", "data2:/var/lib/eventstore"]
    networks:
      default: {ipv4_address: 172.29.0.12}
  node3:
    image: rill
    environment:
      <<: *settings
      EVENTSTORE_INT_IP: 172.29.0.13
      EVENTSTORE_GOSSIP_SEED: 172.29.0.11:2113,172.29.0.12:2113
      EVENTSTORE_CERTIFICATE_FILE: /certs/node3/node.crt
      EVENTSTORE_CERTIFICATE_PRIVATE_KEY_FILE: /certs/node3/node.key
      EVENTSTORE_ADVERTISE_HTTP_PORT_TO_CLIENT_AS: "2113"
    ports: ["2113:2113"]
    volumes: ["./certs:/certs", "data3:/var/lib/eventstore"]
    networks:
      default: {ipv4_address: 172.29.0.13}
