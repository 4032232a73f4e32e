apiVersion: v2
name: queen
description: Kafka-protocol broker and HTTP queue on an existing PostgreSQL
type: application
version: 0.8.0
appVersion: 0.8.0
# For the pod index label, ordinals.start and the sleep hook.
kubeVersion: ">=1.30.0-0"
