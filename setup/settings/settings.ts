/**
 * The options of an API server; `store-settings.ts` and `cluster-settings.ts` have the others. An
 * entry yields the option's type, its flag, its argument for child processes and its line in
 * `/flagz`, so none may hold a secret. Names are those of Kubernetes and etcd where these have one.
 *
 * `also` offers it elsewhere under the same name: `kit` in `startKeelson` and `startCluster`,
 * `envtest` in `keelson envtest`. `library` passes it on to the option of `createApiServer`.
 */
import { DEFAULT_KUBERNETES_VERSION, KUBERNETES_VERSIONS } from '../../apiserver/features';
import type { GivenOptions, Settings } from '../../base/arguments/settings';
import { EXTERNAL_AUTH_SETTINGS } from './external-auth-settings';

/** The API server's port, as other local clusters have it. */
export const DEFAULT_API_PORT = 6443;

/** Authentication and authorization. */
export const ACCESS_SETTINGS = {
  tokenFile: {
    kind: 'file',
    help: 'static bearer tokens, one per line: token,user,uid[,"group,..."]',
  },
  authorizationMode: {
    kind: 'text',
    placeholder: '<mode>',
    help: 'authorizers, in order; AlwaysAllow disables permission checks; there is no Node authorizer',
    choices: ['RBAC', 'AlwaysAllow', 'RBAC,Webhook', 'Webhook,RBAC', 'Webhook'],
    default: 'RBAC',
    also: ['kit'],
  },
  anonymousAuth: {
    kind: 'boolean',
    help: 'serve unauthenticated requests as system:anonymous',
    default: true,
    also: ['kit'],
  },
} as const satisfies Settings;

/** Which version of Kubernetes is served. */
export const VERSION_SETTINGS = {
  /** For example `'1.34'`, `'v1.34'`, `'1.34.3'` or `'1.34.x'`. A durable cluster remembers it. */
  kubernetesVersion: {
    kind: 'text',
    placeholder: '<version>',
    help: `Kubernetes version to serve, from ${KUBERNETES_VERSIONS[0]} (default for new data: ${DEFAULT_KUBERNETES_VERSION})`,
    also: ['kit', 'envtest', 'library'],
  },
  /** The gates that differ from that version's defaults. */
  featureGates: {
    kind: 'toggles',
    help: 'turn feature gates on or off; repeatable; `keelson feature-gates` lists them',
    also: ['kit', 'envtest', 'library'],
  },
} as const satisfies Settings;

/** The version, which admission plugins and controllers run, and the addresses of Services. */
export const FEATURE_SETTINGS = {
  ...VERSION_SETTINGS,
  enableAdmissionPlugins: {
    kind: 'list',
    help: 'comma-separated admission plugins to run in addition to the default ones',
    also: ['kit'],
  },
  disableAdmissionPlugins: {
    kind: 'list',
    help: 'comma-separated default admission plugins to turn off',
    also: ['kit'],
  },
  admissionControlConfigFile: {
    kind: 'file',
    help: 'AdmissionConfiguration for PodSecurity, EventRateLimit and PodNodeSelector',
    also: ['kit'],
  },
  /** `false` is like envtest. */
  controllers: {
    kind: 'selection',
    help: "comma-separated controllers: '*' runs all, 'name' adds one, '-name' removes one (default: *)",
    also: ['kit'],
  },
  enableFaults: {
    kind: 'switch',
    help: 'allow `keelson fault`; for tests only',
  },
  enablePriorityAndFairness: {
    kind: 'boolean',
    help: 'limit requests by FlowSchemas and PriorityLevelConfigurations (default: true)',
    also: ['kit', 'library'],
  },
  allowUndecodable: {
    kind: 'switch',
    help: 'start although some stored objects cannot be decrypted; reads of those fail',
  },
  serviceClusterIpRange: {
    kind: 'text',
    placeholder: '<cidr>',
    help: 'range of Service cluster IPs; two with a comma for dual stack (default: 10.96.0.0/12)',
    also: ['kit', 'library'],
  },
  serviceNodePortRange: {
    kind: 'text',
    placeholder: '<first-last>',
    help: 'range of the node ports of Services (default: 30000-32767)',
    also: ['kit', 'library'],
  },
  serviceAddress: {
    kind: 'list',
    placeholder: '<namespace/name=host:port>',
    help: 'where the Service of a webhook or APIService runs; repeatable',
    also: ['kit', 'envtest', 'library'],
  },
} as const satisfies Settings;

const OF_WORKLOADS = { requires: 'workloads', also: ['kit', 'envtest'] } as const;

/** The simulation of Nodes, Pods and their controllers. See docs/kubernetes/workloads.md. */
export const WORKLOAD_SETTINGS = {
  workloads: {
    kind: 'selection',
    placeholder: '[parts]',
    help: 'simulate Nodes, Pods and rollouts, without containers; --workloads=-name turns a part off',
    also: ['kit', 'envtest'],
  },
  nodes: {
    kind: 'integer',
    help: 'number of simulated Nodes (default: 3)',
    max: 1_000,
    ...OF_WORKLOADS,
  },
  nodeCpu: {
    kind: 'text',
    placeholder: '<quantity>',
    help: 'CPU of each simulated Node (default: 32)',
    ...OF_WORKLOADS,
  },
  nodeMemory: {
    kind: 'text',
    placeholder: '<quantity>',
    help: 'memory of each simulated Node (default: 128Gi)',
    ...OF_WORKLOADS,
  },
  nodePods: {
    kind: 'integer',
    help: 'Pods that fit on each simulated Node (default: 250)',
    min: 1,
    max: 1_000_000,
    ...OF_WORKLOADS,
  },
  certManager: {
    kind: 'switch',
    help: 'stand in for cert-manager: self-signed and CA issuers, Certificates, CA injection',
    ...OF_WORKLOADS,
  },
  skipSimulatedWebhooks: {
    kind: 'switch',
    help: 'skip admission webhooks that have no process behind them, with a warning',
    also: ['kit', 'envtest', 'library'],
  },
} as const satisfies Settings;

/** Containers that run as local processes. Only an in-memory server has these. */
export const IMAGE_SETTINGS = {
  /** By image, as a pod rule matches it: the command to run for it. Implies `workloads`. */
  images: {
    kind: 'commands',
    flag: 'image',
    help: 'run the containers of this image as a local command; repeatable, implies --workloads',
    requires: 'workloads',
  },
  /** Each `[NAME=]FILE`, in the format of OCI or `docker save`. Even `[]` allows `loadImage`. */
  imageArchives: {
    kind: 'files',
    flag: 'image-archive',
    placeholder: '<[name=]file>',
    help: 'run the images of an OCI or docker save archive; repeatable, implies --workloads',
    requires: 'workloads',
  },
  /** A private folder, through which `keelson load` adds images to the running server. */
  imageDir: {
    kind: 'file',
    placeholder: '<dir>',
    help: 'private folder through which `keelson load` adds images; implies --workloads',
    requires: 'workloads',
  },
  /** Pulls missing images with skopeo, crane or a container tool. Implies `workloads`. */
  pull: {
    kind: 'switch',
    help: 'pull images with skopeo, crane, docker, podman, nerdctl or buildah; implies --workloads (env: KEELSON_PULL)',
    requires: 'workloads',
  },
  /** With `fail`, an image that is neither loaded nor mapped fails to pull. */
  unknownImages: {
    kind: 'text',
    placeholder: '<action>',
    help: 'what to do with images that are neither loaded nor mapped (default: simulate)',
    choices: ['simulate', 'fail'],
    requires: 'workloads',
  },
  /** On Linux, a mapped image runs at `shared` only if this asks for it. */
  imageLevel: {
    kind: 'text',
    placeholder: '<level>',
    help: 'whether running Pods get their own mounts and network (default: isolated on Linux)',
    choices: ['isolated', 'shared'],
    requires: 'images',
  },
} as const satisfies Settings;

/** Whether the options ask for a server that runs images. */
export function runsImages(options: GivenOptions<typeof IMAGE_SETTINGS>): boolean {
  const { images, imageArchives, imageDir, unknownImages, pull } = options;
  return (images ?? imageArchives ?? imageDir ?? unknownImages) !== undefined || pull === true;
}

/** The size in megabytes at which an audit log is rotated. */
export const DEFAULT_AUDIT_LOG_MAXSIZE = 100;

/** Encryption at rest and the audit log. */
export const FILE_SETTINGS = {
  encryptionProviderConfig: {
    kind: 'file',
    help: 'EncryptionConfiguration for encryption at rest, without kms providers; reloaded on change',
  },
  auditLogPath: {
    kind: 'file',
    help: 'audit log file, or - for stdout; requires --audit-policy-file',
  },
  auditPolicyFile: { kind: 'file', help: 'audit policy file' },
  auditLogMaxsize: {
    kind: 'integer',
    placeholder: '<megabytes>',
    help: `rotate the audit log at this size (default: ${DEFAULT_AUDIT_LOG_MAXSIZE})`,
    min: 1,
    max: 1_000_000,
  },
  auditLogMaxbackup: {
    kind: 'integer',
    help: 'rotated audit logs to keep; 0 keeps all (default: 0)',
    max: 1_000_000,
  },
} as const satisfies Settings;

/** What every API server takes, however it is started. */
export const API_SETTINGS = {
  ...ACCESS_SETTINGS,
  ...EXTERNAL_AUTH_SETTINGS,
  ...FEATURE_SETTINGS,
  ...WORKLOAD_SETTINGS,
  ...FILE_SETTINGS,
};

/** The files by which a client reaches an etcd over TLS. */
export const ETCD_TLS_SETTINGS = {
  etcdCafile: {
    kind: 'file',
    help: "CA that verifies etcd's certificates (PEM)",
  },
  etcdCertfile: { kind: 'file', help: 'client certificate for etcd (PEM)' },
  etcdKeyfile: {
    kind: 'file',
    help: 'private key for --etcd-certfile (PEM)',
  },
} as const satisfies Settings;

/** Where objects are stored, for `up` and `apiserver`. */
export const STORAGE_SETTINGS = {
  storage: {
    kind: 'text',
    placeholder: '<storage>',
    help: 'storage backend: keelson replicas, or an external etcd 3.4 or newer (default: keelson)',
    choices: ['keelson', 'etcd'],
  },
  etcdServers: {
    kind: 'list',
    placeholder: '<url,...>',
    help: 'etcd endpoints: http://host:port or https://host:port',
    format: 'etcdUrls',
  },
  ...ETCD_TLS_SETTINGS,
} as const satisfies Settings;

/** The serving certificate and the client CA. By default they come from the data directory. */
export const TLS_SETTINGS = {
  tlsCert: { kind: 'file', help: 'serving certificate (PEM)' },
  tlsKey: { kind: 'file', help: 'private key for --tls-cert (PEM)' },
  rootCaFile: {
    kind: 'file',
    help: 'CA of --tls-cert, to publish as kube-root-ca.crt (PEM)',
  },
  clientCa: {
    kind: 'file',
    help: 'CA that verifies client certificates (PEM)',
  },
} as const satisfies Settings;

/** The issuer and keys of service account tokens. */
export const SERVICE_ACCOUNT_SETTINGS = {
  /** The default is that of kubeadm. */
  serviceAccountIssuer: {
    kind: 'text',
    placeholder: '<url>',
    help: 'issuer (iss claim) of service account tokens',
    format: 'issuerUrl',
    default: 'https://kubernetes.default.svc.cluster.local',
  },
  serviceAccountSigningKeyFile: {
    kind: 'file',
    help: 'private key that signs service account tokens (PEM)',
  },
  serviceAccountKeyFile: {
    kind: 'files',
    help: 'additional key that verifies service account tokens (PEM); repeatable',
  },
} as const satisfies Settings;

/** One API server's identity, address and credentials, which `up` and `serve` choose for it. */
export const SERVER_SETTINGS = {
  name: {
    kind: 'text',
    placeholder: '<name>',
    help: 'server name in logs',
    format: 'memberName',
    default: 'apiserver',
  },
  listen: {
    kind: 'text',
    help: 'listen address',
    format: 'address',
    default: `127.0.0.1:${DEFAULT_API_PORT}`,
  },
  advertise: {
    kind: 'text',
    help: 'address to publish for the kubernetes Service (default: from --listen)',
    format: 'address',
  },
  ...TLS_SETTINGS,
  ...SERVICE_ACCOUNT_SETTINGS,
  apiserverCount: {
    kind: 'integer',
    help: 'API servers that share the store; above 1, a new webhook or policy applies on all at once',
    min: 1,
    max: 1_000,
    default: 1,
  },
  followMembers: {
    kind: 'boolean',
    help: "dial the store's members directly (default: unless --endpoints names a proxy)",
  },
  cache: { kind: 'switch', help: 'disable the watch cache', default: true },
} as const satisfies Settings;

/** How an API server identifies itself to aggregated API servers. */
export const FRONT_PROXY_SETTINGS = {
  proxyClientCertFile: {
    kind: 'file',
    help: 'client certificate for aggregated API servers (PEM; default: from --data-dir)',
  },
  proxyClientKeyFile: {
    kind: 'file',
    help: 'private key for --proxy-client-cert-file (PEM)',
  },
  requestheaderClientCaFile: {
    kind: 'file',
    help: 'CA of --proxy-client-cert-file, published to aggregated API servers (PEM)',
  },
  requestheaderAllowedNames: {
    kind: 'list',
    help: 'tells aggregated API servers which common names to accept from that CA',
  },
  requestheaderUsernameHeaders: {
    kind: 'list',
    help: 'tells aggregated API servers where the user is (default: X-Remote-User)',
  },
  requestheaderUidHeaders: {
    kind: 'list',
    help: 'tells aggregated API servers where the UID is (default: X-Remote-Uid)',
  },
  requestheaderGroupHeaders: {
    kind: 'list',
    help: 'tells aggregated API servers where the groups are (default: X-Remote-Group)',
  },
  requestheaderExtraHeadersPrefix: {
    kind: 'list',
    help: 'tells aggregated API servers where extra fields are (default: X-Remote-Extra-)',
  },
} as const satisfies Settings;
