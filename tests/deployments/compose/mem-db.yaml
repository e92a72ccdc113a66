# A store for tests, as Testcontainers' modules ask for; the volume stays unused.
services:
  db:
    image: rill
    environment:
      EVENTSTORE_INSECURE: "true"
      EVENTSTORE_MEM_DB: "true"
    ports: ["2113:2113"]
    volumes:
      - data:/var/lib/eventstore
