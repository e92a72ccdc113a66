# Rill's own options, as with the image of 0.3.
services:
  db:
    image: rill
    command: --workers 2 /var/lib/rill
    ports: ["2113:2113"]
    volumes:
      - data:/var/lib/rill
