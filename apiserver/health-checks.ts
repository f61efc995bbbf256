/** What `/healthz`, `/livez` and `/readyz` ask (K64). */
import { delay, type Clock } from '../base/ports/clock';
import { utf8 } from '../base/encoding/bytes';
import type { Kv } from '../store/index';
import type { ApiServerOptions } from './api-server-options';
import type { HealthCheck } from './http';
import type { Storages } from './served-resources';
import type { Shutdown } from './shutdown';
import { isTolerated, undecodableWarning } from './undecodable';

/** What is asked. */
export interface HealthParts extends Pick<ApiServerOptions, 'undecodable'> {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly storages: Storages;
  readonly shutdown: Shutdown;
  readonly isStarted: () => boolean;
}

/** k8s: the key of the store's health probe, which is never written (K77). */
const HEALTH_KEY = '/registry/health';
const STORE_TIMEOUT_MS = 2_000;

/** The checks of one API server. `etcd` is the store, under the name that probes know. */
export function healthChecks(parts: HealthParts): readonly HealthCheck[] {
  const everywhere = ['healthz', 'livez', 'readyz'] as const;
  const fine = (): Promise<string | undefined> => Promise.resolve(undefined);
  return [
    { name: 'ping', paths: everywhere, check: fine },
    { name: 'log', paths: everywhere, check: fine },
    // Not of livez: a server without its store is not mended by starting it again.
    { name: 'etcd', paths: ['healthz', 'readyz'], check: () => storeProblem(parts) },
    {
      name: 'informer-sync',
      paths: ['readyz'],
      check: () => Promise.resolve(cacheProblem(parts)),
    },
    // Every server has the same objects: failing their probes would take the whole API down.
    {
      name: 'stored-objects',
      paths: ['healthz', 'readyz'],
      isWarning: true,
      check: () => Promise.resolve(undecodableWarning(parts.storages)),
    },
    {
      name: 'poststarthook/bootstrap',
      paths: ['healthz', 'readyz'],
      check: () => Promise.resolve(parts.isStarted() ? undefined : 'not finished'),
    },
    {
      name: 'shutdown',
      paths: ['readyz'],
      check: () =>
        Promise.resolve(parts.shutdown.hasBegun ? 'process is shutting down' : undefined),
    },
  ];
}

/** Why the store does not answer; undefined if it does. */
export async function storeProblem({
  kv,
  clock,
}: Pick<HealthParts, 'kv' | 'clock'>): Promise<string | undefined> {
  const end = new AbortController();
  const late = delay(clock, STORE_TIMEOUT_MS, end.signal).then(() => 'timed out');
  const read = kv.get(utf8(HEALTH_KEY), { signal: end.signal }).then(
    () => undefined,
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
  const problem = await Promise.race([read, late]);
  end.abort();
  return problem;
}

/** K21, K81: every cache is filled and holds no undecodable value that is not tolerated. */
function cacheProblem({ storages, undecodable }: HealthParts): string | undefined {
  for (const storage of storages.all()) {
    if (!storage.isReady()) return `the cache of ${storage.resource.resource} is not ready`;
    const problem = storage.problem();
    if (problem !== undefined && !isTolerated(problem, undecodable)) return problem;
  }
  return undefined;
}
