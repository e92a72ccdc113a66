# All settings are in the file that KurrentDB reads by default.
services:
  db:
    image: rill
    ports: ["2113:2200"]
    volumes:
      - ./kurrentdb.conf:/etc/kurrentdb/kurrentdb.conf:ro
      - data:/data
