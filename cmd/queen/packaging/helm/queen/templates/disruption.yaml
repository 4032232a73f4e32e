apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "queen.labels" . | nindent 4 }}
spec:
  # unhealthyPodEvictionPolicy keeps its default. AlwaysAllow would let a node drain evict all
  # brokers while PostgreSQL is down.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "queen.selector" . | nindent 6 }}
