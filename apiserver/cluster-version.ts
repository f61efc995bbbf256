/**
 * Notices that the cluster has moved past this server's Kubernetes version. A later server records
 * its version in one key before it serves, so from then on objects may have fields and kinds that
 * this server lacks. It goes on serving requests, but must not run the controllers: they would act
 * on the part of an object that they see, and on the resources that they know.
 */
import { fromUtf8, keyAfter, utf8 } from '../base/encoding/bytes';
import { delay, type Clock } from '../base/ports/clock';
import { isStoreError, type Kv, type Revision } from '../store/index';
import { isAtLeast, KUBERNETES_VERSIONS, type KubernetesVersion } from './features';

const RETRY_MS = 500;

/** The store of a cluster. */
export interface VersionSource {
  readonly kv: Pick<Kv, 'get' | 'watch'>;
  readonly keyPrefix: string;
  readonly clock: Clock;
}

/** The key that holds the cluster's version, as text. */
export function versionKey(keyPrefix = '/registry'): Uint8Array {
  return utf8(`${keyPrefix}/kubernetes-version`);
}

/** Resolves with the cluster's version once that is after `own`; undefined if the signal aborts. */
export async function whenSuperseded(
  { kv, keyPrefix, clock }: VersionSource,
  own: KubernetesVersion,
  signal: AbortSignal,
): Promise<string | undefined> {
  const key = versionKey(keyPrefix);
  const range = { start: key, end: keyAfter(key) };
  const isPast = (text: string): boolean =>
    KUBERNETES_VERSIONS.some((each) => each === text && isAtLeast(own, each));
  while (!signal.aborted) {
    try {
      const { keyValue, revision } = await kv.get(key);
      const recorded = keyValue === undefined ? own : fromUtf8(keyValue.value);
      if (!isPast(recorded)) return recorded;
      const startRevision = (revision + 1) as Revision;
      for await (const batch of kv.watch(range, { startRevision, signal })) {
        if (batch.kind === 'events') break;
      }
    } catch (error) {
      if (!isStoreError(error)) throw error;
      await delay(clock, RETRY_MS, signal);
    }
  }
  return undefined;
}
