# The names of Event Store 20 to 23, with other ports than the usual ones.
services:
  db:
    image: rill
    environment:
      - EVENTSTORE_CLUSTER_SIZE=1
      - EVENTSTORE_RUN_PROJECTIONS=all
      - EVENTSTORE_START_STANDARD_PROJECTIONS=True
      - EVENTSTORE_HTTP_PORT=2200
      - EVENTSTORE_EXT_TCP_PORT=1200
      - EVENTSTORE_INSECURE=TRUE
      - EVENTSTORE_ENABLE_EXTERNAL_TCP=true
      - EVENTSTORE_EXT_TCP_HEARTBEAT_TIMEOUT=5000
    ports: ["2113:2200", "1113:1200"]
    volumes:
      - data:/var/lib/eventstore
      - logs:/var/log/eventstore
