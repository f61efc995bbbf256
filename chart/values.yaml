# docs/store/helm.md shows how to install and run the chart.

# Required: REPOSITORY:TAG, or with a digest. Build the image from the Dockerfile.
image: ''
imagePullSecrets: []
# The name of the Service, and the prefix of all other names. RELEASE-keelson by default.
fullnameOverride: ''
# The cluster's DNS domain.
clusterDomain: cluster.local

auth:
  # To disable authentication later, also run `etcdctl auth disable`.
  enabled: true
  # Your own Secret, which has root's password in the item that passwordKey names.
  existingSecret: ''
  passwordKey: password

tls:
  # TLS for clients. Peers always use mutual TLS.
  enabled: true
  # Whether clients need a certificate from the CA in serverSecret.
  clientCertAuth: false
  # Your own Secrets: see "Your own Secrets" in docs/store/helm.md.
  serverSecret: ''
  peerSecret: ''

# Each member's data volume.
persistence:
  size: 8Gi
  storageClass: ''

# Each member takes its own backups.
backup:
  interval: 6h
  keep: 4
  # Each member's backup volume needs room for one more backup than it keeps.
  size: 16Gi
  storageClass: ''
  # One ReadWriteMany claim in place of those volumes. User 1001 must be able to write to it,
  # since NFS may ignore fsGroup.
  existingClaim: ''

# More flags of keelson etcd, such as `auto-compaction-retention: 1h`.
settings: {}
# With true, the Pods run no member, for a restore.
maintenance: false
# Lets an upgrade begin while a member is not ready: true for every upgrade, or a number for the
# one with that revision.
upgradeWhileDown: false

# The remaining values are as in a Pod.
resources:
  requests: { cpu: 250m, memory: 512Mi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default, the members prefer separate Nodes.
affinity: {}
