/** The pages of the API reference, and what each shows first. */

/** One page about one export of the package. */
export interface Outline {
  /** The file's name, without `.md`. */
  readonly name: string;
  readonly title: string;
  /** What a program imports. */
  readonly entry: string;
  readonly introduction: string;
  /** The declarations that most readers need, in the order in which they need them. */
  readonly first: readonly string[];
  /** If set, exports that `first` does not lead to get no section. This text introduces them. */
  readonly lowLevel?: string;
  /** If set, only these of the types that are not exported get a section. */
  readonly innerTypes?: readonly string[];
}

/** A type that is not exported goes to the first page that needs it. */
export const OUTLINES: readonly Outline[] = [
  {
    name: 'store',
    title: '`keelson/store`',
    entry: 'keelson/store',
    introduction:
      '`openStore` runs a store inside your program, and `connectStore` connects to a cluster. ' +
      '[The library](../store/library.md) has examples. An id such as S24 names one ' +
      'of the [store rules](../../store/RULES.md).',
    first: [
      'openStore',
      'OpenStoreOptions',
      'OpenedStore',
      'MemoryStore',
      'connectStore',
      'ConnectStoreOptions',
      'StoreClient',
      'Values',
    ],
  },
  {
    name: 'raft',
    title: '`keelson/raft`',
    entry: 'keelson/raft',
    introduction:
      '`startRaftNode` replicates a state machine of your own. ' +
      '[The Raft library](../store/raft.md) has examples. An id such as R30 names one of the ' +
      '[Raft rules](../../raft/RULES.md).',
    first: [
      'startRaftNode',
      'StartRaftNodeOptions',
      'RaftMember',
      'salvageRaftState',
      'isRaftError',
      'RAFT_ERRORS',
      'RAFT_LIMITS',
    ],
    lowLevel:
      '`startRaftNode` is built from these parts, which most programs do not need. ' +
      '[Lower layers](../store/raft.md#lower-layers) says what the main ones do. Their type ' +
      'declarations describe every option and method: your editor shows them, and they start ' +
      'at `dist/runtime/raft-entry.d.ts` in the package.',
  },
  {
    name: 'testing',
    title: '`keelson/testing`',
    entry: 'keelson/testing',
    introduction:
      '`startKeelson` runs an [in-memory Kubernetes API](../kubernetes/test-kit.md) for a test, ' +
      '`startCluster` runs a [replicated one](../kubernetes/test-kit.md#a-replicated-cluster-in-a-test), and `explore` ' +
      "[searches for an operator's bugs](../kubernetes/explore.md). " +
      '[Fault actions and Pod rules](actions.md) have a page of their own.',
    first: [
      'startKeelson',
      'KeelsonOptions',
      'Keelson',
      'ApiAccess',
      'startCluster',
      'ClusterOptions',
      'Cluster',
      'StoreClusterOptions',
      'StoreCluster',
      'Link',
      'explore',
      'ExploreOptions',
    ],
  },
  {
    name: 'api-server',
    title: '`keelson`',
    entry: 'keelson',
    introduction:
      '`createApiServer` runs the Kubernetes API server inside your program. ' +
      '[Embedding the API server](../kubernetes/embedding.md) has examples. A type without a ' +
      'link is an inner part of the server, which only your editor describes. An id such as K67 ' +
      'names one of the [API rules](../../apiserver/RULES.md).',
    first: [
      'createApiServer',
      'CreateApiServerOptions',
      'ApiServerOptions',
      'ListeningApiServer',
      'openMemoryStore',
    ],
    // What a program passes as an option, or handles in an authenticator, authorizer or plugin.
    innerTypes: [
      'AuditLog',
      'AuthenticationResult',
      'AuthorizationAttributes',
      'AuthorizationDecision',
      'CacherLimits',
      'CONTROLLERS',
      'ControlOptions',
      'Encryption',
      'FrontProxy',
      'GroupVersionKind',
      'GroupVersionResource',
      'KeyTexts',
      'ServerAddress',
      'ServiceAccountAuthenticatorOptions',
      'ServiceAccountTokensOptions',
      'ServiceResolver',
      'StaticToken',
      'WorkloadOptions',
    ],
  },
];
