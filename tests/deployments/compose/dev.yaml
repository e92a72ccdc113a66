# The node makes its own certificate.
services:
  db:
    image: rill
    environment:
      KURRENTDB_DEV: "true"
    ports: ["2113:2113"]
    volumes:
      - data:/var/lib/kurrentdb
