# Three nodes with TLS and accounts. docs/kubernetes.md shows how to make the two secrets,
# rill-tls and rill-passwords.
apiVersion: v1
kind: Service
metadata:
  name: rill
spec:
  clusterIP: None
  # The nodes find each other by this name before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rill
  ports:
    - {name: https, port: 2113}
    - {name: replication, port: 1112}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rill
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: rill
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rill
spec:
  serviceName: rill
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: rill
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rill
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1001
        runAsGroup: 1001
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: rill
      containers:
        - name: rill
          # Replace this with the image's name in your registry.
          image: rill
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KURRENTDB_CLUSTER_SIZE
              value: "3"
            - name: KURRENTDB_CLUSTER_DNS
              value: rill.$(NAMESPACE).svc
            - name: KURRENTDB_NODE_HOST_ADVERTISE_AS
              value: $(POD).rill.$(NAMESPACE).svc
            - name: KURRENTDB_REPLICATION_HOST_ADVERTISE_AS
              value: $(POD).rill.$(NAMESPACE).svc
            - name: KURRENTDB_RUN_PROJECTIONS
              value: All
            - name: KURRENTDB_CERTIFICATE_FILE
              value: /certs/tls.crt
            - name: KURRENTDB_CERTIFICATE_PRIVATE_KEY_FILE
              value: /certs/tls.key
            - name: KURRENTDB_TRUSTED_ROOT_CERTIFICATES_PATH
              value: /certs/ca
            - name: KURRENTDB_DEFAULT_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: rill-passwords, key: admin}
            - name: KURRENTDB_DEFAULT_OPS_PASSWORD
              valueFrom:
                secretKeyRef: {name: rill-passwords, key: ops}
          ports:
            - {name: https, containerPort: 2113}
            - {name: replication, containerPort: 1112}
          readinessProbe:
            httpGet: {path: /health/live, port: 2113, scheme: HTTPS}
            periodSeconds: 2
          # Not /health/live, which fails for as long as a node recovers or copies a store,
          # or moves in from KurrentDB's files.
          livenessProbe:
            tcpSocket: {port: 2113}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rill}
            - {name: run, mountPath: /run/rill}
            - {name: tls, mountPath: /certs, readOnly: true}
      volumes:
        - name: run
          emptyDir: {}
        - name: tls
          secret:
            secretName: rill-tls
            defaultMode: 0440
            items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              - {key: ca.crt, path: ca/ca.crt}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
