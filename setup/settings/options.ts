/** Options shared by replicas, API servers and clusters. Each field is named after its CLI flag. */
import type { GivenOptions, OptionsOf } from '../../base/arguments/settings';
import type { NamedNode } from '../../workloads';
import type { LOG_SETTINGS } from './cluster-settings';
import type { EXTERNAL_AUTH_SETTINGS } from './external-auth-settings';
import type {
  ACCESS_SETTINGS,
  FEATURE_SETTINGS,
  FILE_SETTINGS,
  IMAGE_SETTINGS,
  SERVER_SETTINGS,
  WORKLOAD_SETTINGS,
} from './settings';
import type { DATA_SETTINGS, SLOW_SETTINGS, STORE_CLIENT_SETTINGS } from './store-settings';

/** Log level and format. */
export type LogOptions = OptionsOf<typeof LOG_SETTINGS>;

/** A replica's storage quota, history retention and storage format. */
export type DataOptions = OptionsOf<typeof DATA_SETTINGS>;

/** The thresholds of a replica's log of slow requests. */
export type SlowOptions = OptionsOf<typeof SLOW_SETTINGS>;

/** One API server's identity, address and credentials. */
export type ServerOptions = OptionsOf<typeof SERVER_SETTINGS>;

/** Authentication and authorization settings of an API server. */
export type AccessOptions = OptionsOf<typeof ACCESS_SETTINGS> & ExternalAuthOptions;

/** The identity providers and the authentication and authorization webhooks of an API server. */
export type ExternalAuthOptions = GivenOptions<typeof EXTERNAL_AUTH_SETTINGS>;

/** The store's endpoints and client credentials, given directly or by a data directory. */
export type StoreOptions = OptionsOf<typeof STORE_CLIENT_SETTINGS> & {
  readonly dataDir: string;
  readonly user?: string;
  readonly password?: string;
};

/** A member of a statically configured cluster. */
export interface NamedMember {
  readonly name: string;
  readonly address: string;
  /**
   * The id of a member that was added later; the ids of the first members follow from their names.
   */
  readonly memberId?: string;
}

/** Files of an API server, and how much is kept of its audit log. */
export type ApiFileOptions = OptionsOf<typeof FILE_SETTINGS>;

/** Whether workloads are simulated, and on which Nodes. */
export type WorkloadSettings = OptionsOf<typeof WORKLOAD_SETTINGS> & {
  /** From kind's configuration; it has no flag. */
  readonly namedNodes?: readonly NamedNode[];
};

/** Which images run as local processes, and at which level. */
export type ImageOptions = GivenOptions<typeof IMAGE_SETTINGS>;

/** Which admission plugins and controllers an API server runs, and the addresses of Services. */
export type ApiFeatureOptions = OptionsOf<typeof FEATURE_SETTINGS> & WorkloadSettings;
