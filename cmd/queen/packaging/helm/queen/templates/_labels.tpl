{{- define "queen.selector" -}}
app.kubernetes.io/name: queen
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "queen.labels" -}}
{{ include "queen.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
