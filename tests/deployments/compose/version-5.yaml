# Event Store 5, which has accounts but no TLS, and no setting that says so.
services:
  db:
    image: rill
    environment:
      - EVENTSTORE_RUN_PROJECTIONS=All
      - EVENTSTORE_EXT_HTTP_PORT=2113
      - EVENTSTORE_EXT_TCP_PORT=1113
      - EVENTSTORE_EXT_HTTP_PREFIXES=http://*:2113/
      - EVENTSTORE_EXT_IP_ADVERTISE_AS=127.0.0.1
    ports: ["2113:2113", "1113:1113"]
    healthcheck:
      test: curl -sf http://localhost:2113/stats
