# A given user without capabilities, who can write only to the volume.
services:
  db:
    image: rill
    user: "${USER}"
    read_only: true
    cap_drop: [ALL]
    environment:
      KURRENTDB_INSECURE: "true"
      KURRENTDB_RUN_PROJECTIONS: All
    ports: ["2113:2113"]
    volumes:
      - data:/var/lib/kurrentdb
