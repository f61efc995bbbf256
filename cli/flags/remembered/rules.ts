/** Which settings `keelson-settings.json` can hold, and which of them a flag puts there. */
import type { Settings } from '../../../base/arguments/settings';
import { formatAddress, isLoopback, parseAddress } from '../../../base/node';
import { isWildcard } from '../../../setup/settings/cluster-options';
import {
  LOG_SETTINGS,
  MACHINE_SETTINGS,
  SERVING_SETTINGS,
  UP_SETTINGS,
} from '../../../setup/settings/cluster-settings';
import { EXTERNAL_AUTH_SETTINGS } from '../../../setup/settings/external-auth-settings';
import { API_SETTINGS, FILE_SETTINGS, STORAGE_SETTINGS } from '../../../setup/settings/settings';
import {
  DATA_SETTINGS,
  REPLICA_NETWORK_SETTINGS,
  SLOW_SETTINGS,
} from '../../../setup/settings/store-settings';

const STORE: Settings = { ...DATA_SETTINGS, ...SLOW_SETTINGS };
const SHARED = { ...STORE, ...API_SETTINGS, ...LOG_SETTINGS };
const { replicas, apiservers, port } = UP_SETTINGS;

/** What the file can hold, by command. The backup flags are in it too: see `planBackups`. */
export const STORABLE = {
  up: { replicas, apiservers, port, ...SERVING_SETTINGS, ...STORAGE_SETTINGS, ...SHARED },
  serve: { ...MACHINE_SETTINGS, ...REPLICA_NETWORK_SETTINGS, ...SHARED },
} satisfies Record<string, Settings>;

type Name = keyof typeof STORABLE.up | keyof typeof STORABLE.serve;

/** A list of what is safe, so that a new flag that widens access is not remembered by accident. */
const REMEMBERED = new Set<string>([
  ...Object.keys({ ...STORE, ...FILE_SETTINGS, ...LOG_SETTINGS }),
  // A webhook may deny what RBAC allows, and an authentication file may shut out anonymous users.
  ...Object.keys(EXTERNAL_AUTH_SETTINGS),
  ...([
    'port',
    'tlsSan',
    'profile',
    'featureGates',
    'enableAdmissionPlugins',
    // Its exemptions widen access, but without the file no default standard would be enforced.
    'admissionControlConfigFile',
    'controllers',
    'serviceClusterIpRange',
    'serviceNodePortRange',
    'serviceAddress',
    'workloads',
    'nodes',
    'nodeCpu',
    'nodeMemory',
    'nodePods',
    'certManager',
  ] satisfies Name[]),
]);

/** Whether a flag with this value also holds for later starts. */
export function isRemembered(name: string, value: unknown): boolean {
  // A migration stops the API servers for one start.
  if (name === 'apiservers') return value !== 0;
  if (name === 'authorizationMode') return value !== 'AlwaysAllow';
  // Without these, a machine listens on its advertised address, which may be the more public one.
  if (name === 'listen' || name === 'apiListen') {
    return !isWildcard(parseAddress(String(value))?.host ?? '::');
  }
  // These three may take back what the file has opened, which a plain restart must not open again.
  if (name === 'bindAddress') return isLoopback(formatAddress({ host: String(value), port: 0 }));
  if (name === 'metricsListen') return isLoopback(String(value));
  if (name === 'disableAdmissionPlugins') return Array.isArray(value) && value.length === 0;
  if (name === 'anonymousAuth') return value === false;
  if (name === 'enablePriorityAndFairness') return value === true;
  return REMEMBERED.has(name);
}

/** Which protection a setting with this value turns off, if any. */
export function lostProtection(name: string, value: unknown): string | undefined {
  const isOn = value === true || (Array.isArray(value) && value.length > 0);
  switch (name) {
    case 'authorizationMode':
      return value === 'AlwaysAllow' ? 'no request needs a permission' : undefined;
    case 'enableFaults':
      return isOn ? 'keelson fault can make any request fail' : undefined;
    case 'disableAdmissionPlugins':
      return isOn ? 'those plugins check no write' : undefined;
    case 'skipSimulatedWebhooks':
      return isOn ? 'the webhooks of simulated Pods check no write' : undefined;
    case 'allowUndecodable':
      return isOn ? 'a missing encryption key does not stop the start' : undefined;
    case 'enablePriorityAndFairness':
      return value === false ? 'one client can crowd out the others' : undefined;
    default:
      return undefined;
  }
}

/** Whether the cluster's own data records the setting, so that no later start needs it. */
export function isPartOfData(name: string): boolean {
  return name === 'replicas' || name === 'kubernetesVersion';
}
