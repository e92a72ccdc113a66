# One node for development, without TLS or passwords. Only this machine can reach it.
#
#   docker compose up --wait
#
# Clients connect to kurrentdb://127.0.0.1:2113?tls=false
services:
  rill:
    image: rill
    build:
      context: ../..
      dockerfile: Containerfile
    environment:
      KURRENTDB_INSECURE: "true"
      KURRENTDB_RUN_PROJECTIONS: All
    ports:
      - 127.0.0.1:2113:2113
      - 127.0.0.1:1113:1113
    volumes:
      - data:/var/lib/rill
    restart: unless-stopped

volumes:
  data:
