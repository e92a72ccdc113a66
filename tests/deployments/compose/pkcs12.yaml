# The certificate and its key are in one file with a password.
services:
  db:
    image: rill
    environment:
      KURRENTDB_CERTIFICATE_FILE: /certs/node.p12
      KURRENTDB_CERTIFICATE_PASSWORD: two words
      KURRENTDB_TRUSTED_ROOT_CERTIFICATES_PATH: /certs/ca
    ports: ["2113:2113"]
    volumes:
      - ./certs:/certs:ro
    healthcheck:
      test: [CMD, curl, --fail, --cacert, /certs/ca/ca.crt, "https://db:2113/health/live"]
