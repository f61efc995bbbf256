# docs/store/helm.md describes each value.
image: '' # Required. Build it from the Dockerfile.
imagePullSecrets: []
fullnameOverride: ''
clusterDomain: cluster.local
auth:
  enabled: true
  existingSecret: ''
  passwordKey: password
tls:
  enabled: true # For clients. Peers always use TLS.
  clientCertAuth: false
  serverSecret: ''
  peerSecret: ''
persistence:
  size: 8Gi
  storageClass: ''
backup:
  interval: 6h
  keep: 4
  size: 16Gi
  storageClass: ''
  existingClaim: ''
settings: {} # Flags of keelson etcd, such as `log-format: json`.
maintenance: false # Stops the store, for a restore.
upgradeWhileDown: false # Lets an upgrade begin while a member is not ready.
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
affinity: {}
