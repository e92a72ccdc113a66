{{- $name := include "rill.name" . }}
{{- $host := include "rill.host" . }}
{{- $size := toString (int .Values.replicas) }}
{{- /* Scaled to 1, a member would take writes on its own, without those that it has missed. */}}
{{- $installed := dig "metadata" "annotations" "rill/cluster-size" $size (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if ne $installed $size }}
{{- fail (printf "replicas must stay %s; see \"Upgrading and resizing\" in docs/kubernetes.md" $installed) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "rill.labels" . }}
  annotations: {rill/cluster-size: {{ quote $size }}}
spec:
  serviceName: {{ $name }}
  replicas: {{ $size }}
  # New nodes need each other to become ready. An upgrade still replaces one at a time.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 5
  selector:
    matchLabels: {{ include "rill.labels" . }}
  template:
    metadata:
      labels: {{ include "rill.labels" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1001
        runAsGroup: 1001
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "rill.labels" . }}
      {{- end }}
      containers:
        - name: rill
          image: "{{ required "set image.repository to the image's name in your registry" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - /var/lib/rill
            {{- range $key, $value := .Values.settings }}
            - {{ printf "--set=%s=%s" $key (toJson $value) | quote }}
            {{- end }}
            {{- with .Values.backup.url }}
            - {{ printf "--set=backup_url=%s" . | quote }}
            {{- end }}
            {{- if .Values.backup.keySecret }}
            - --set=backup_key_file=/backup-key/key
            {{- end }}
          {{- with .Values.backup.credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: KURRENTDB_RUN_PROJECTIONS, value: {{ ternary "All" "System" .Values.projections }}}
            {{- if ne $size "1" }}
            - {name: KURRENTDB_CLUSTER_SIZE, value: {{ quote $size }}}
            - {name: KURRENTDB_CLUSTER_DNS, value: {{ $host }}}
            - {name: KURRENTDB_NODE_HOST_ADVERTISE_AS, value: $(POD).{{ $host }}}
            - {name: KURRENTDB_REPLICATION_HOST_ADVERTISE_AS, value: $(POD).{{ $host }}}
            {{- end }}
            {{- if .Values.insecure }}
            - {name: KURRENTDB_INSECURE, value: "true"}
            {{- else }}
            - {name: KURRENTDB_CERTIFICATE_FILE, value: /certs/tls.crt}
            - {name: KURRENTDB_CERTIFICATE_PRIVATE_KEY_FILE, value: /certs/tls.key}
            - {name: KURRENTDB_TRUSTED_ROOT_CERTIFICATES_PATH, value: /certs/ca}
            {{- range list "admin" "ops" }}
            - name: KURRENTDB_DEFAULT_{{ upper . }}_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "rill.passwordSecret" $ }}, key: {{ . }}}
            {{- end }}
            {{- end }}
            - name: RILL_CONNECTOR_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "rill.passwordSecret" . }}, key: connectorKey, optional: true}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2113}
            - {name: tcp, containerPort: 1113}
            - {name: replication, containerPort: 1112}
          readinessProbe:
            httpGet: {path: /health/live, port: 2113, scheme: {{ ternary "HTTP" "HTTPS" .Values.insecure }}}
            periodSeconds: 2
            timeoutSeconds: 5
          # Not /health/live, which fails for as long as a node recovers, restores or copies a store.
          livenessProbe:
            tcpSocket: {port: 2113}
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rill}
            - {name: run, mountPath: /run/rill}
            - {name: tmp, mountPath: /var/tmp}
            {{- if not .Values.insecure }}
            - {name: tls, mountPath: /certs, readOnly: true}
            {{- end }}
            {{- if .Values.backup.keySecret }}
            - {name: backup-key, mountPath: /backup-key, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        {{- if not .Values.insecure }}
        - name: tls
          secret:
            secretName: {{ include "rill.tlsSecret" . }}
            defaultMode: 0440
            items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              - {key: ca.crt, path: ca/ca.crt}
        {{- end }}
        {{- with .Values.backup.keySecret }}
        - name: backup-key
          secret:
            secretName: {{ . }}
            defaultMode: 0440
            items:
              - {key: key, path: key}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
