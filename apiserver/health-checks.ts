/** The checks behind `/healthz`, `/livez` and `/readyz` (K64). */
import { delay, type Clock } from '../base/ports/clock';
import { utf8 } from '../base/encoding/bytes';
import type { Kv } from '../store/index';
import type { ApiServerOptions } from './api-server-options';
import type { HealthCheck } from './http';
import type { Storages } from './served-resources';
import type { Shutdown } from './shutdown';
import { isTolerated, undecodableWarning } from './undecodable';

/** The components that the checks inspect. */
export interface HealthParts extends Pick<ApiServerOptions, 'undecodable'> {
  readonly encryption: ApiServerOptions['encryption'];
  readonly auditLog: ApiServerOptions['auditLog'];
  readonly kv: Kv;
  readonly clock: Clock;
  readonly storages: Storages;
  readonly shutdown: Shutdown;
  readonly isStarted: () => boolean;
  readonly versionWarning: () => string | undefined;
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
    // Not in livez: restarting a server does not restore its store.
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
      check: () => Promise.resolve(undecodableWarning(parts.storages) ?? parts.encryption?.warning),
    },
    ...auditChecks(parts.auditLog),
    // Failing would take every older server out of service when a move begins.
    {
      name: 'kubernetes-version',
      paths: ['healthz', 'readyz'],
      isWarning: true,
      check: () => Promise.resolve(parts.versionWarning()),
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

/** A warning, because the server still serves what the policy does not log. */
function auditChecks(auditLog: HealthParts['auditLog']): readonly HealthCheck[] {
  if (auditLog === undefined) return [];
  const check = (): Promise<string | undefined> => Promise.resolve(auditLog.problem?.());
  return [{ name: 'audit-log', paths: ['healthz', 'readyz'], isWarning: true, check }];
}

/** Probes the store. Returns the error message, or undefined if it responds. */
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

/** Checks that every cache is filled and has no undecodable value, unless tolerated (K21, K81). */
function cacheProblem({ storages, undecodable }: HealthParts): string | undefined {
  for (const storage of storages.all()) {
    if (!storage.isReady()) return `the cache of ${storage.resource.resource} is not ready`;
    const problem = storage.problem();
    if (problem !== undefined && !isTolerated(problem, undecodable)) return problem;
  }
  return undefined;
}
