# KurrentDB 25 and later, as most developers run it.
services:
  db:
    image: rill
    environment:
      - KURRENTDB_CLUSTER_SIZE=1
      - KURRENTDB_RUN_PROJECTIONS=All
      - KURRENTDB_START_STANDARD_PROJECTIONS=true
      - KURRENTDB_NODE_PORT=2113
      - KURRENTDB_INSECURE=true
      - KURRENTDB_ENABLE_ATOM_PUB_OVER_HTTP=true
    ports: ["2113:2113"]
    volumes:
      - data:/var/lib/kurrentdb
      - logs:/var/log/kurrentdb
