# Flags in each of their forms, and no variables.
services:
  db:
    image: rill
    command: >
      --insecure --run-projections=All --node-port 2200
      --enable-atom-pub-over-http+ --discover-via-dns-
    ports: ["2113:2200"]
