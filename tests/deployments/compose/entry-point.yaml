# The server is called by its path, as some charts do.
services:
  db:
    image: rill
    entrypoint: ${PROGRAM} --insecure
    ports: ["2113:2113"]
