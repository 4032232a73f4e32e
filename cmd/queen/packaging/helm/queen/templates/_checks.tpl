{{/* Reports all problems at once. No message repeats a value, because it may be a secret. */}}
{{- define "queen.checks" }}
{{- $v := .Values }}
{{- $problems := list }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" .Release.Name) }}
  {{- $problems = append $problems "the release name also names Services: start it with a letter, and use at most 52 letters, digits and dashes" }}
{{- end }}
{{- if not $v.image }}
  {{- $problems = append $problems "set image: build cmd/queen/packaging/Dockerfile and push it to your registry" }}
{{- end }}

{{- $secrets := dict
  "database.secret" (list $v.database.secret true (printf "the PostgreSQL URL in the key %s" $v.database.key))
  "admin.secret" (list $v.admin.secret true (printf "the password of admin in the key %s" $v.admin.key))
  "tls.secret" (list $v.tls.secret $v.tls.enabled "tls.crt and tls.key, or set tls.enabled=false")
  "objectStore.secret" (list $v.objectStore.secret false "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY") }}
{{- range $value, $s := $secrets }}
  {{- if and (or (index $s 0) (index $s 1)) (not (regexMatch "^[a-z0-9][-.a-z0-9]*$" (index $s 0 | default ""))) }}
    {{- $problems = append $problems (printf "set %s to the name of a Secret with %s" $value (index $s 2)) }}
  {{- end }}
{{- end }}

{{- if and (or $v.objectStore.url $v.objectStore.secret) (not (hasPrefix "s3://" ($v.objectStore.url | default ""))) }}
  {{- $problems = append $problems "set objectStore.url to s3://BUCKET/PREFIX; pods share no directory" }}
{{- end }}
{{- if regexMatch "://[^/\"]*@" (toJson (list $v.objectStore.url $v.settings)) }}
  {{- $problems = append $problems "a URL in objectStore.url or settings has credentials: move them to objectStore.secret, or to a file of mountSecrets" }}
{{- end }}
{{- if lt (int $v.memoryMiB) 1536 }}
  {{- $problems = append $problems "set memoryMiB to 1536 or more: under load, a broker's buffers take 752 MiB besides its caches" }}
{{- end }}
{{- with $v.external.host }}
  {{- if not (regexMatch "^[A-Za-z0-9][-.A-Za-z0-9]*$" .) }}
    {{- $problems = append $problems "set external.host to a DNS name or IPv4 address, and put the port in external.port" }}
  {{- end }}
  {{- if not $v.tls.enabled }}
    {{- $problems = append $problems "external.host needs encryption: set tls.enabled=true" }}
  {{- end }}
{{- end }}
{{- $labels := default dict $v.podLabels }}
{{- if or (hasKey $labels "app.kubernetes.io/name") (hasKey $labels "app.kubernetes.io/instance") }}
  {{- $problems = append $problems "remove app.kubernetes.io/name and app.kubernetes.io/instance from podLabels: the Services select by them" }}
{{- end }}

{{- $managed := dict
  "database-url" "database.secret" "database-schema" "database.schema" "max-storage" "database.maxStorage" "object-store" "objectStore.url"
  "admin-password" "admin.secret" "admin-password-file" "admin.secret" "tls-cert" "tls.secret" "tls-key" "tls.secret"
  "insecure" "tls.enabled" "kafka-addr" "external.host" "advertised-addr" "external.host" "broker-id" "firstBrokerId"
  "dedup-cache-mb" "memoryMiB" "read-cache-mb" "memoryMiB" "kafka-group-drain" "groupDrainSeconds" "shutdown-timeout" "groupDrainSeconds"
  "http-addr" "" "peer-addr" "" "metrics-addr" "" "data-dir" "" }}
{{- range $name, $value := $v.settings }}
  {{- if kindIs "invalid" $value }}{{ continue }}{{ end }}
  {{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
    {{- $problems = append $problems (printf "write settings.%s like a flag without its leading dashes, such as log-level" $name) }}
  {{- else if hasKey $managed $name }}
    {{- $problems = append $problems (printf "remove settings.%s: the chart sets it%s" $name (empty (get $managed $name) | ternary "" (print " from " (get $managed $name)))) }}
  {{- else if regexMatch "(password|token)$" $name }}
    {{- $problems = append $problems (printf "remove settings.%s: list a Secret in mountSecrets, and set settings.%[1]s-file" $name) }}
  {{- end }}
{{- end }}

{{- if $problems }}
  {{- fail (printf "fix these values:\n- %s" (join "\n- " $problems)) }}
{{- end }}
{{- end }}
