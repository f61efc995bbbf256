/** Creates the objects that every cluster starts with (K73), through the loopback client. */
import { delay, type Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import { bootstrapRbac } from './bootstrap-rbac';
import { Client, keepObject } from './controllers';
import { objectsFor, type FeatureGates } from './features';
import type { Loopback } from './loopback';
import type { KubernetesObject } from './machinery/object';
import { isApiError } from './machinery/status';
import {
  BOOTSTRAP_FLOW_SCHEMAS,
  BOOTSTRAP_NAMESPACES,
  BOOTSTRAP_PRIORITY_CLASSES,
  BOOTSTRAP_PRIORITY_LEVELS,
  builtinApiServices,
  createMissing,
  homeOf,
  isQuotaAlarm,
  type KeptObject,
  type ResourceDefinition,
} from './registry';
import { isTolerated, type UndecodablePolicy } from './undecodable';

/** `defaults` depend only on the gates; `keptObjects` depend on certificates and flags. */
export type BootstrapStep = 'defaults' | 'keptObjects';

/** The objects to bootstrap, and the dependencies for doing so. */
export interface BootstrapParts {
  /** All by default. */
  readonly steps?: readonly BootstrapStep[] | undefined;
  /** Defaults that depend on an undecodable object are skipped if this tolerates it. */
  readonly undecodable?: UndecodablePolicy;
  readonly loopback: Loopback;
  readonly gates: FeatureGates;
  readonly keptObjects: readonly KeptObject[];
  /** All built-in resources. */
  readonly definitions: readonly ResourceDefinition[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Delay between attempts while the store accepts no writes. */
const RETRY_MS = 500;
const FULL_RETRY_MS = 5_000;
const RETRYING = 'cannot create the bootstrap objects; retrying';
/** Status reasons of transient failures. */
const PASSING: readonly string[] = ['Timeout', 'ServiceUnavailable', 'TooManyRequests'];

const FLOW_CONTROL = '/apis/flowcontrol.apiserver.k8s.io/v1';

/**
 * Retries until all objects exist, so that a server waits for the store to elect a leader. Returns
 * false if the store is full: the server must start all the same, since it serves the deletes.
 */
export async function bootstrap(parts: BootstrapParts, signal: AbortSignal): Promise<boolean> {
  for (;;) {
    try {
      if (parts.steps?.includes('defaults') ?? true) await createDefaults(parts, signal);
      if (parts.steps?.includes('keptObjects') ?? true) await createKept(parts, signal);
      return true;
    } catch (error) {
      if (isQuotaAlarm(error)) return false;
      if (signal.aborted || !isApiError(error) || !PASSING.includes(error.reason)) throw error;
      parts.logger.warn(RETRYING, { cause: error.message });
      await delay(parts.clock, RETRY_MS, signal);
    }
  }
}

/** Completes a bootstrap that a full store has interrupted, or ends when the signal aborts. */
export async function resumeBootstrap(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  parts.logger.warn('the store is full; missing bootstrap objects are created once it has room');
  const attempt = (): Promise<boolean> =>
    bootstrap(parts, signal).catch((error: unknown) => {
      const cause = error instanceof Error ? error.message : String(error);
      if (!signal.aborted) parts.logger.warn(RETRYING, { cause });
      return false;
    });
  do await delay(parts.clock, FULL_RETRY_MS, signal);
  while (!signal.aborted && !(await attempt()));
}

/**
 * Creates namespaces first, since other objects may live in them, and then the rest concurrently,
 * so that a new cluster waits for two rounds of writes rather than two hundred.
 */
async function createDefaults(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  const { loopback, gates, definitions } = parts;
  const create = (path: string, objects: readonly KubernetesObject[]): Promise<void> =>
    unlessUndecodable(parts, createMissing(collection(loopback, path, signal), objects));
  await create('/api/v1/namespaces', BOOTSTRAP_NAMESPACES);
  await Promise.all([
    unlessUndecodable(parts, bootstrapRbac(loopback, gates, signal)),
    create('/apis/scheduling.k8s.io/v1/priorityclasses', BOOTSTRAP_PRIORITY_CLASSES),
    create(`${FLOW_CONTROL}/prioritylevelconfigurations`, BOOTSTRAP_PRIORITY_LEVELS),
    create(`${FLOW_CONTROL}/flowschemas`, objectsFor(gates, BOOTSTRAP_FLOW_SCHEMAS)),
    create('/apis/apiregistration.k8s.io/v1/apiservices', builtinApiServices(definitions)),
  ]);
}

/** The initial namespaces get these before the server is ready; a controller handles later ones. */
async function createKept(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  const client = new Client((request) => parts.loopback.send({ ...request, signal }));
  await Promise.all(
    parts.keptObjects.flatMap((kept) =>
      namespacesOf(kept).map((namespace) =>
        unlessUndecodable(parts, keepObject(client, kept, namespace)),
      ),
    ),
  );
}

async function unlessUndecodable(parts: BootstrapParts, step: Promise<void>): Promise<void> {
  try {
    await step;
  } catch (error) {
    if (!isApiError(error) || !isTolerated(error.message, parts.undecodable)) throw error;
  }
}

function namespacesOf(kept: KeptObject): readonly string[] {
  const namespace = homeOf(kept);
  if (namespace !== undefined) return [namespace];
  return BOOTSTRAP_NAMESPACES.map(({ metadata }) => metadata.name ?? '');
}

function collection(
  loopback: Loopback,
  path: string,
  signal: AbortSignal,
): Parameters<typeof createMissing>[0] {
  return {
    exists: async (name) => {
      try {
        const own = `${path}/${encodeURIComponent(name)}`;
        // The caches are filled by now, so a restart does not read from the store.
        const query = { resourceVersion: '0' };
        await loopback.send({ method: 'GET', path: own, query, signal });
        return true;
      } catch (error) {
        if (isApiError(error, 'NotFound')) return false;
        throw error;
      }
    },
    create: async (object) => {
      await loopback.send({ method: 'POST', path, body: object, signal });
    },
  };
}
