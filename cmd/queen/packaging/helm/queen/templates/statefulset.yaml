{{- include "queen.checks" . }}
{{- $v := .Values }}
{{- $memory := int $v.memoryMiB }}
{{- $hook := 5 }}
{{- /* The broker caps the drain at half of the shutdown timeout. */}}
{{- $shutdown := max 30 (mul 2 $v.groupDrainSeconds) }}
{{- $kafka := printf "%s://0.0.0.0:9092=$(POD_NAME).%s-brokers.%s.svc:9092" (ternary "sasl_ssl" "sasl_plaintext" $v.tls.enabled) .Release.Name .Release.Namespace }}
{{- with $v.external.host }}
{{- $kafka = printf "%s,sasl_ssl://0.0.0.0:9094=%s:%d" $kafka . (int $v.external.port) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "queen.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-brokers
  replicas: {{ int $v.replicas }}
  ordinals: {start: {{ int $v.firstBrokerId }}}
  # Brokers start in any order, so an unready pod holds back no other. Updates still replace one at a time.
  # Kubernetes refuses a change of this field.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $v.minReadySeconds }}
  selector:
    matchLabels: {{- include "queen.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) (default dict $v.podLabels) (include "queen.labels" . | fromYaml) | toYaml | nindent 8 }}
      annotations: {{- merge (dict) (default dict $v.podAnnotations) (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9633") | toYaml | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ add $hook $shutdown 5 }}
      automountServiceAccountToken: false
      # A Service named queen would add variables that start with QUEEN_.
      enableServiceLinks: false
      securityContext: {{ toJson $v.podSecurityContext }}
      {{- with $v.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $v.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with $v.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with $v.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{- include "queen.selector" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: queen
          image: {{ quote $v.image }}
          # Settings are flags, so that the broker refuses a misspelled name.
          args:
            - serve
            {{- range $name, $value := $v.settings }}
            {{- if kindIs "invalid" $value }}{{ continue }}{{ end }}
            {{- if kindIs "slice" $value }}{{ $value = join "," $value }}{{ end }}
            - {{ printf "--%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
            {{- end }}
          # The rest are variables, so that queen doctor finds them under kubectl exec.
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: QUEEN_BROKER_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: QUEEN_DATABASE_URL
              valueFrom: {secretKeyRef: {name: {{ quote $v.database.secret }}, key: {{ quote $v.database.key }}}}
            - name: QUEEN_ADMIN_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ quote $v.admin.secret }}, key: {{ quote $v.admin.key }}}}
            - {name: QUEEN_DATABASE_SCHEMA, value: {{ quote $v.database.schema }}}
            {{- with $v.database.maxStorage }}
            - {name: QUEEN_MAX_STORAGE, value: {{ quote . }}}
            {{- end }}
            - {name: QUEEN_DATA_DIR, value: /var/lib/queen}
            - {name: QUEEN_KAFKA_ADDR, value: {{ quote $kafka }}}
            # Brokers reach each other without DNS, which lags behind a restart. The brackets suit IPv4 too.
            - {name: QUEEN_PEER_ADDR, value: "[$(POD_IP)]:9092"}
            - {name: QUEEN_HTTP_ADDR, value: "{{ ternary "https" "http" $v.tls.enabled }}://0.0.0.0:6632"}
            - {name: QUEEN_METRICS_ADDR, value: "0.0.0.0:9633"}
            {{- if $v.tls.enabled }}
            - {name: QUEEN_TLS_CERT, value: /etc/queen/tls/tls.crt}
            - {name: QUEEN_TLS_KEY, value: /etc/queen/tls/tls.key}
            {{- end }}
            {{- with $v.objectStore.url }}
            - {name: QUEEN_OBJECT_STORE, value: {{ quote . }}}
            {{- end }}
            - {name: QUEEN_KAFKA_GROUP_DRAIN, value: {{ int $v.groupDrainSeconds }}s}
            - {name: QUEEN_SHUTDOWN_TIMEOUT, value: {{ $shutdown }}s}
            - {name: QUEEN_DEDUP_CACHE_MB, value: "{{ div $memory 4 }}"}
            - {name: QUEEN_READ_CACHE_MB, value: "{{ div $memory 20 }}"}
            - {name: GOMEMLIMIT, value: {{ div (mul $memory 85) 100 }}MiB}
          {{- with $v.objectStore.secret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if $v.external.host }}
            - {name: kafka-external, containerPort: 9094}
            {{- end }}
            - {name: http, containerPort: 6632}
            - {name: metrics, containerPort: 9633}
          # No port responds until the migrations have run. They get 10 minutes.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          # /livez does not use PostgreSQL, so an outage restarts no broker.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # /readyz fails on all brokers during a failover. A short one leaves them in the Services.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            {{- if and (semverCompare "<1.34.0-0" .Capabilities.KubeVersion.Version) (gt (int $v.replicas) 1) }}
            # Before Kubernetes 1.34, an update of Parallel pods ignores minReadySeconds. It does wait for readiness.
            initialDelaySeconds: {{ int $v.minReadySeconds }}
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # The Services need a moment to stop sending new connections.
            preStop: {sleep: {seconds: {{ $hook }}}}
          resources:
            requests: {cpu: {{ quote $v.cpu }}, memory: {{ $memory }}Mi}
            limits: {memory: {{ $memory }}Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/queen}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/queen/tls, readOnly: true}
            {{- end }}
            {{- range $i, $name := $v.mountSecrets }}
            - {name: secret-{{ $i }}, mountPath: {{ print "/etc/queen/secrets/" $name | quote }}, readOnly: true}
            {{- end }}
      volumes:
        # Holds only the read cache, and the record that lets a crashed broker take its id back at once.
        - {name: data, emptyDir: {}}
        {{- if $v.tls.enabled }}
        - {name: tls, secret: {secretName: {{ quote $v.tls.secret }}, defaultMode: 0440}}
        {{- end }}
        {{- range $i, $name := $v.mountSecrets }}
        - {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}, defaultMode: 0440}}
        {{- end }}
