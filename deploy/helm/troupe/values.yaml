# Required. An image whose entry point is your program or trouped, such as shop:1.
image: ""
# The node's program in the image, such as /app/shop. It then runs under `troupe run`, which reports a
# crash at once. Empty: the image's entry point, which in Troupe's Dockerfiles does the same.
program: ""
# Required. The database, without its password: postgresql://USER@HOST/DATABASE.
store: ""
# Required. A Secret with the files of `troupe keys init`.
keysSecret: ""
# Pods get only the files of that Secret that nodes need. This names more, such as billing.key.
keyFiles: []
# A Secret whose key `password` has that of the database.
passwordSecret: ""

# Scale with `--set replicas=N`. After `kubectl scale`, Helm 4 refuses to upgrade.
replicas: 3
# Adds pods to `replicas` for the jobs of a pool: {pool: renderers, jobsPerPod: 20, replicasMax: 30}.
# It needs prometheus-adapter with the values of prometheus-adapter.yaml.
autoscaler: {}
# The cluster's name, which is also its schema in the database. Empty: the name of the release.
cluster: ""
# Serve the gateway and the dashboard. Probes and metrics are always served.
gateway: false
# How long a node may take to hand over its actors. The pod's grace period follows from it.
drainSeconds: 20
# How long a new pod must run before it is ready. A roll waits that long before it stops the next.
pauseSeconds: 10

# Pools of commands, with the keys of [pools.NAME]. The image must have their programs.
#   pools: {thumbs: {command: "convert {from} -resize 640 {to}", workers: 2}}
pools: {}

# More arguments, such as --log-level=debug, and more variables in the form of Kubernetes.
args: []
env: []
imagePullSecrets: []
podAnnotations: {}
# As in a pod's spec. For the database's CA, with sslmode=verify-full&sslrootcert=/ca/ca.crt:
#   volumes: [{name: ca, configMap: {name: shop-db-ca}}]
#   volumeMounts: [{name: ca, mountPath: /ca}]
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
affinity: {}
# The account's token for the API of Kubernetes is not mounted.
serviceAccountName: ""
# Set limits.memory: the bound of a node's memory is 80 % of it. Without it, Helm prints a warning.
resources:
  requests: {cpu: 250m, memory: 256Mi}
