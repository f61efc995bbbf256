/** The options of `startCluster`. */
import { BOOLEAN, checkFields, oneOf, PATH, SIGNAL } from '../../base/arguments/check-fields';
import {
  offeredBy,
  rulesOf,
  type GivenOptions,
  type OfferedBy,
} from '../../base/arguments/settings';
import { UP_SETTINGS } from '../../setup/settings/cluster-settings';
import {
  DATA_SETTINGS,
  REPLICA_NETWORK_SETTINGS,
  SLOW_SETTINGS,
} from '../../setup/settings/store-settings';
import { API_OPTION_RULES, checkRequirements, OPTION_RULES, type ApiOptions } from '../options';

/** The options of every cluster. Those of the store are named after flags of `keelson up`. */
interface SharedOptions extends GivenOptions<
  OfferedBy<typeof DATA_SETTINGS & typeof SLOW_SETTINGS, 'cluster'>
> {
  /** 3 by default. */
  readonly replicas?: 1 | 3 | 5 | 7;
  /** Kept after `stop()`, and reused if it holds a cluster. A temporary folder by default. */
  readonly dataDir?: string;
  /** Raft's timing: `up` (one host, the default here), `default` (any network) or `fast`. */
  readonly profile?: (typeof REPLICA_NETWORK_SETTINGS.profile.choices)[number];
  /** Allows faults of requests, and findings. On by default, unless there is a `dataDir`. */
  readonly enableFaults?: boolean;
  /** Receives the members' warnings, errors and exits, one line each. */
  readonly log?: (line: string) => void;
  /** Ends the wait for the start, as `AbortSignal.timeout` does. It has no effect afterwards. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `startCluster` for a store without the Kubernetes API. */
export interface StoreClusterOptions extends SharedOptions {
  readonly apiservers: 0;
}

/** Options of `startCluster`. Those of the API are the same as for `startKeelson`. */
export interface ClusterOptions extends SharedOptions, ApiOptions {
  /** 1 by default, and at most 16. With several, `url` is that of a load balancer. */
  readonly apiservers?: number;
  /** Files, folders, YAML or JSON text and Kubernetes objects to apply at the start. */
  readonly manifests?: readonly (string | URL | object)[];
}

const API_RULES = { manifests: OPTION_RULES.manifests, ...API_OPTION_RULES };

/** Returns a copy, or throws a `TypeError` for invalid options. */
export function checkClusterOptions(given: ClusterOptions): ClusterOptions {
  const options = checkFields('startCluster', given, {
    replicas: oneOf(1, 3, 5, 7),
    apiservers: rulesOf(UP_SETTINGS).apiservers,
    dataDir: PATH,
    profile: rulesOf(REPLICA_NETWORK_SETTINGS).profile,
    enableFaults: BOOLEAN,
    log: OPTION_RULES.log,
    signal: SIGNAL,
    ...rulesOf(offeredBy({ ...DATA_SETTINGS, ...SLOW_SETTINGS }, 'cluster')),
    ...API_RULES,
  });
  const ofApi = Object.keys(options).find((name) => Object.hasOwn(API_RULES, name));
  if (options.apiservers === 0 && ofApi !== undefined) {
    throw new TypeError(`startCluster: "${ofApi}" requires an API server, but "apiservers" is 0`);
  }
  checkRequirements('startCluster', options);
  return options;
}
