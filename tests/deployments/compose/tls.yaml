# Certificates in the layout of es-gencert-cli.
services:
  db:
    image: rill
    environment:
      EVENTSTORE_CertificateFile: /etc/eventstore/certs/db/node.crt
      EVENTSTORE_CertificatePrivateKeyFile: /etc/eventstore/certs/db/node.key
      EVENTSTORE_TrustedRootCertificatesPath: /etc/eventstore/certs/ca
      EVENTSTORE_DEFAULT_ADMIN_PASSWORD: first-secret
      EVENTSTORE_RUN_PROJECTIONS: All
    ports: ["2113:2113"]
    volumes:
      - ./certs:/etc/eventstore/certs:ro
