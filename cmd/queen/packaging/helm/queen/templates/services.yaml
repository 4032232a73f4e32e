# Kafka clients bootstrap here, and HTTP clients stay here.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "queen.labels" . | nindent 4 }}
spec:
  selector: {{- include "queen.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: http, port: 6632, targetPort: http}
---
# Gives each pod the name that it advertises. The name must resolve while the pod drains its
# groups or waits for PostgreSQL.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-brokers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "queen.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "queen.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: metrics, port: 9633, targetPort: metrics}
{{- with .Values.external }}
{{- if .host }}
---
# One address serves all brokers: each serves every partition, and forwards group requests.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-external
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "queen.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .type }}
  selector: {{- include "queen.selector" $ | nindent 4 }}
  ports:
    - name: kafka
      port: {{ int .port }}
      targetPort: kafka-external
      {{- if eq .type "NodePort" }}
      nodePort: {{ int .port }}
      {{- end }}
{{- end }}
{{- end }}
