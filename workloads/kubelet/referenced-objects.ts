/** Reads the Secrets, ConfigMaps and claims that Pods refer to, and requeues the Pods that wait. */
import {
  CONFIG_MAPS,
  isPodActive,
  keyIn,
  keyOf,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  SECRETS,
  watch,
  type Client,
  type Kind,
  type Pod,
  type StoredObject,
  type Watch,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { referencesOf, type Referenced } from './references';

const KINDS: Readonly<Record<keyof Referenced, Kind>> = {
  Secret: SECRETS,
  ConfigMap: CONFIG_MAPS,
  PersistentVolumeClaim: PERSISTENT_VOLUME_CLAIMS,
};

/** The references of the Pods on all Nodes. */
export class ReferencedObjects {
  readonly watches: readonly Watch[];
  /** The objects of a namespace, as the listers have them. */
  readonly cached: (namespace: string | undefined) => Referenced;
  readonly #client: Client;

  constructor(context: SimulationContext) {
    this.#client = context.client;
    const secrets = context.lister(SECRETS);
    const configMaps = context.lister(CONFIG_MAPS);
    const claims = context.lister(PERSISTENT_VOLUME_CLAIMS);
    this.cached = (namespace) => ({
      Secret: (name) => secrets.get(keyIn(namespace, name)),
      ConfigMap: (name) => configMaps.get(keyIn(namespace, name)),
      PersistentVolumeClaim: (name) => claims.get(keyIn(namespace, name)),
    });
    const waitingFor = context
      .lister(PODS)
      .index('waiting-for', (pod) =>
        isWaiting(pod)
          ? referencesOf(pod).map(
              ({ kind, name }) => `${kind} ${keyIn(pod.metadata.namespace, name)}`,
            )
          : [],
      );
    this.watches = Object.entries(KINDS).map(([name, kind]) =>
      watch(kind, (object) => waitingFor(`${name} ${keyOf(object)}`).map(keyOf)),
    );
  }

  /** Reads a Pod's references consistently: an object created just before it is not missing. */
  async current(pod: Pod): Promise<Referenced> {
    const objects = new Map<string, StoredObject | undefined>();
    for (const { kind, name } of referencesOf(pod)) {
      const id = `${kind} ${name}`;
      if (objects.has(id)) continue;
      objects.set(id, await this.#client.get(KINDS[kind], keyIn(pod.metadata.namespace, name)));
    }
    const lookups = Object.keys(KINDS).map((kind) => [
      kind,
      (name: string) => objects.get(`${kind} ${name}`),
    ]);
    return Object.fromEntries(lookups) as Referenced;
  }
}

function isWaiting(pod: Pod): boolean {
  const {
    containerStatuses = [],
    initContainerStatuses = [],
    ephemeralContainerStatuses = [],
  } = pod.status;
  const statuses = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses];
  return isPodActive(pod) && statuses.some(({ state }) => state?.waiting !== undefined);
}
