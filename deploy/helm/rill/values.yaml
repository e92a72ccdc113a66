image:
  # The image's name in your registry. Required.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# 1, 3, 5 or 7. It cannot be changed by an upgrade.
replicas: 3

# No TLS and no accounts: for development only.
insecure: false

# A Secret with the first passwords, under the keys admin and ops. A cluster that runs
# connectors with credentials also needs connectorKey. The default is RELEASE-passwords.
passwordSecret: ""

tls:
  # A Secret of your own with tls.crt, tls.key and ca.crt. cert-manager is then not needed.
  secret: ""
  # cert-manager's issuer, such as {kind: ClusterIssuer, name: internal}. It must provide
  # ca.crt. By default, the chart creates an authority for this release.
  issuerRef: {}
  # Further names for the certificate.
  dnsNames: []

clusterDomain: cluster.local

# Whether to run JavaScript projections.
projections: true

storage:
  size: 10Gi
  className: ""

resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

backup:
  # s3://BUCKET/PREFIX turns the continuous backup on.
  url: ""
  # A Secret with variables such as AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL. It is not needed
  # if the service account has a role.
  credentialsSecret: ""
  # A Secret whose entry "key" encrypts the backup.
  keySecret: ""

monitoring:
  # Both need the Prometheus Operator.
  serviceMonitor: false
  prometheusRule: false
  # The labels by which your Prometheus selects them.
  labels: {}

# Keys of rill.json(5), such as {backup_days: 30, backup_drill_hours: 24}.
settings:
  log_format: json

# Further variables, as in a container's env.
env: []

# Further volumes and their mounts, for files that the settings name, such as an issuer's
# keys_file or ca_file. The pod's own token and authority are mounted as soon as an issuer
# names a file in /var/run/secrets/kubernetes.io/serviceaccount.
extraVolumes: []
extraVolumeMounts: []

serviceAccountAnnotations: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default, the nodes prefer different machines.
affinity: {}
