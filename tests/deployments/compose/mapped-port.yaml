# The published port is not the node's.
services:
  db:
    image: rill
    environment:
      EVENTSTORE_INSECURE: "true"
      EVENTSTORE_ADVERTISE_HOST_TO_CLIENT_AS: localhost
      EVENTSTORE_ADVERTISE_HTTP_PORT_TO_CLIENT_AS: "32113"
    ports: ["32113:2113"]
