/** The options of `startCluster`. */
import { checkFields, oneOf, PATH, SIGNAL } from '../../base/arguments/check-fields';
import {
  offeredBy,
  rulesOf,
  type GivenOptions,
  type OfferedBy,
} from '../../base/arguments/settings';
import { API_SETTINGS } from '../../setup/settings/settings';
import { API_OPTION_RULES, checkRequirements, type ApiOptions } from '../options';

/** Options of `startCluster`. Those of the API are the same as for `startKeelson`. */
export interface ClusterOptions
  extends ApiOptions, GivenOptions<OfferedBy<typeof API_SETTINGS, 'cluster'>> {
  /** 3 by default. */
  readonly replicas?: 1 | 3 | 5 | 7;
  /** 1 by default, and at most 16. With several, `url` is that of a load balancer. */
  readonly apiservers?: number;
  /** Kept after `stop()`, and reused if it holds a cluster. A temporary folder by default. */
  readonly dataDir?: string;
  /** Ends the wait for the start, as `AbortSignal.timeout` does. It has no effect afterwards. */
  readonly signal?: AbortSignal | undefined;
}

const API_SERVERS_MAX = 16;

/** Returns a copy, or throws a `TypeError` for invalid options. */
export function checkClusterOptions(given: ClusterOptions): ClusterOptions {
  const options = checkFields('startCluster', given, {
    replicas: oneOf(1, 3, 5, 7),
    apiservers: {
      expected: `an integer from 1 to ${API_SERVERS_MAX}`,
      accepts: (value) =>
        Number.isInteger(value) && Number(value) >= 1 && Number(value) <= API_SERVERS_MAX,
    },
    dataDir: PATH,
    signal: SIGNAL,
    ...rulesOf(offeredBy(API_SETTINGS, 'cluster')),
    ...API_OPTION_RULES,
  });
  checkRequirements('startCluster', options);
  // Pod rules need the option too, and reach every API server.
  if (options.enableFaults === true && !options.workloads && (options.apiservers ?? 1) > 1) {
    throw new TypeError('startCluster: "enableFaults" requires a single API server');
  }
  return options;
}
