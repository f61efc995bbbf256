/**
 * A durable cluster remembers its Kubernetes version in one key of the store. The key is below the
 * objects' prefix, so that snapshots, migrations and an etcd user's permissions cover it. The first
 * server of an empty store writes it, so of two that start at once the later version wins. A
 * cluster from a release before the key is 1.36, and stays as that release left it.
 */
import { versionKey } from './cluster-version';
import { isAtLeast, KUBERNETES_VERSIONS, type KubernetesVersion } from './features';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { CommandError } from '../base/failure';
import { delay, type Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import { isStoreError, type Kv, type Revision } from '../store';

/** The version of the objects that keelson has stored without the key. */
const UNMARKED: KubernetesVersion = '1.36';
const RETRY_MS = 200;
const FULL_RETRY_MS = 5_000;

/** Where a cluster's objects are. */
export interface VersionedStore {
  readonly kv: Pick<Kv, 'get' | 'optimisticPut'>;
  /** `/registry` by default. */
  readonly keyPrefix?: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends the waits for a store that is down or full. */
  readonly signal: AbortSignal;
}

/** What a store says about its version. */
export interface StoredVersion {
  /** Undefined for an empty store, and for one that only kube-apiserver has used. */
  readonly version: KubernetesVersion | undefined;
  /** The revision of the key's last write; 0 if there is no key. */
  readonly modRevision: Revision;
}

/** Waits for the store. Throws a `CommandError` for a version that this release does not know. */
export function readVersion(store: VersionedStore): Promise<StoredVersion> {
  return whenReachable(store, async () => {
    const key = versionKey(store.keyPrefix);
    let { keyValue } = await store.kv.get(key);
    if (keyValue === undefined) {
      const version = (await hasOwnObjects(store)) ? UNMARKED : undefined;
      // Those objects may be new: a server that starts beside this one writes the key, then them.
      if (version !== undefined) ({ keyValue } = await store.kv.get(key));
      if (keyValue === undefined) return { version, modRevision: 0 as Revision };
    }
    const text = fromUtf8(keyValue.value);
    const version = KUBERNETES_VERSIONS.find((each) => each === text);
    if (version !== undefined) return { version, modRevision: keyValue.modRevision };
    throw new CommandError(
      `The key ${fromUtf8(key)} says that the cluster is at Kubernetes ${JSON.stringify(text)}, ` +
        `but this release of keelson serves only ${KUBERNETES_VERSIONS.join(', ')}. ` +
        'Upgrade keelson.',
    );
  });
}

/**
 * Makes `wanted` the cluster's version, or throws a `CommandError` if that would move it down.
 * A full store must not stop the server that serves the deletes, so the write then comes later.
 */
export async function recordVersion(
  store: VersionedStore,
  wanted: KubernetesVersion,
  known?: StoredVersion,
): Promise<void> {
  const { version, modRevision } = known ?? (await readVersion(store));
  if (version !== undefined && !isAtLeast(wanted, version)) {
    throw new CommandError(
      `The cluster is at Kubernetes ${version} and cannot move down to ${wanted}: its objects ` +
        `may have fields and kinds that ${wanted} does not know. Nothing was changed. Choose ` +
        `${version} or later, or start with new data.`,
    );
  }
  if (wanted === version) return;
  const key = versionKey(store.keyPrefix);
  try {
    const put = await whenReachable(store, () =>
      store.kv.optimisticPut(key, utf8(wanted), modRevision),
    );
    if (!put.succeeded) await recordVersion(store, wanted);
    else if (version !== undefined)
      store.logger.info(`moved up from Kubernetes ${version} to ${wanted}`);
  } catch (error) {
    if (!isStoreError(error) || error.code !== 'STORE_NO_SPACE') throw error;
    void recordLater(store, wanted);
  }
}

async function recordLater(store: VersionedStore, wanted: KubernetesVersion): Promise<void> {
  await delay(store.clock, FULL_RETRY_MS, store.signal);
  if (store.signal.aborted) return;
  await recordVersion(store, wanted).catch((error: unknown) => {
    store.logger.warn('cannot record the Kubernetes version', { cause: String(error) });
  });
}

/** Only kube-apiserver has a bitmap of node ports, and only keelson has this lease. */
async function hasOwnObjects(store: VersionedStore): Promise<boolean> {
  const has = async (name: string): Promise<boolean> =>
    (await store.kv.get(keyOf(store, name))).keyValue !== undefined;
  const [hasObjects, hasBitmap, hasLease] = await Promise.all([
    has('namespaces/kube-system'),
    has('ranges/servicenodeports'),
    has('leases/kube-system/keelson-controllers'),
  ]);
  return hasLease || (hasObjects && !hasBitmap);
}

/** A key below the objects' prefix. */
export function keyOf({ keyPrefix = '/registry' }: VersionedStore, name: string): Uint8Array {
  return utf8(`${keyPrefix}/${name}`);
}

/** Repeats a call while the store is down. */
export async function whenReachable<T>(store: VersionedStore, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (store.signal.aborted || !isStoreError(error) || !error.retriable) throw error;
      await delay(store.clock, RETRY_MS, store.signal);
    }
  }
}
