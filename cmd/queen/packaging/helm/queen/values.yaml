# See README.md. The chart creates no Secret; it refers to yours by name.

# Required. No image is published: build cmd/queen/packaging/Dockerfile and push it to your registry.
image: ""
imagePullSecrets: [] # names of Secrets

replicas: 3
# Pods are numbered from here, and a pod's number is its broker id. Set it before the first install.
firstBrokerId: 1

database:
  secret: "" # Required. Holds the connection URL.
  key: url
  schema: queen
  maxStorage: "" # The most that Queen's tables may take, such as 50GB, or unlimited. Empty for the default of 10GB.

admin:
  secret: "" # Required. Holds the password of the superuser admin.
  key: password

tls:
  # With false, clients still log in, but traffic is not encrypted and HTTP passwords are readable.
  enabled: true
  secret: "" # Required while enabled. Holds tls.crt and tls.key.

objectStore:
  url: "" # s3://BUCKET/PREFIX
  secret: "" # Its keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.

# A second Kafka listener, behind one load balancer, for clients outside the cluster.
external:
  host: "" # The name under which they reach it. Empty disables the listener.
  port: 9094
  type: LoadBalancer # With NodePort, port is the node port.
  annotations: {}

# The memory request and limit. The caches and GOMEMLIMIT follow from it.
memoryMiB: 2048
# The CPU request. There is no limit.
cpu: 500m

# Keep it 2 s above the consumers' longest heartbeat interval. The grace period follows from it.
groupDrainSeconds: 7
# The pause between brokers in a rolling update. It lets DNS caches learn a pod's new address.
minReadySeconds: 30

# Other flags of queen serve, such as kafka-default-partitions: 6.
settings: {}
# Names of Secrets to mount at /etc/queen/secrets/NAME, such as the CA of the database.
mountSecrets: []

serviceAccountName: "" # An existing account, such as one with an IAM role for the bucket.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile: {type: RuntimeDefault}
