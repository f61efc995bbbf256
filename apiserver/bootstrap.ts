/** Creates what every cluster begins with (K73), as a client of the server itself. */
import { delay, type Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import { bootstrapRbac } from './bootstrap-rbac';
import { keepObject } from './controllers';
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
  type KeptObject,
  type ResourceDefinition,
} from './registry';
import { isTolerated, type UndecodablePolicy } from './undecodable';

/** `defaults` are the same in every cluster; `keptObjects` depend on certificates and flags. */
export type BootstrapStep = 'defaults' | 'keptObjects';

/** What a new cluster is given, and what by. */
export interface BootstrapParts {
  /** All by default. */
  readonly steps?: readonly BootstrapStep[] | undefined;
  /** Defaults that depend on an undecodable object are skipped if this tolerates it. */
  readonly undecodable?: UndecodablePolicy;
  readonly loopback: Loopback;
  readonly keptObjects: readonly KeptObject[];
  /** All that is built in. */
  readonly definitions: readonly ResourceDefinition[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Between two tries while the store takes no writes. */
const RETRY_MS = 500;
/** Reasons of failures that pass by themselves. */
const PASSING: readonly string[] = ['Timeout', 'ServiceUnavailable', 'TooManyRequests'];

const FLOW_CONTROL = '/apis/flowcontrol.apiserver.k8s.io/v1';

/** Tries until all is there: a store without a leader is no reason to end, but to wait for one. */
export async function bootstrap(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  for (;;) {
    try {
      if (parts.steps?.includes('defaults') ?? true) await createDefaults(parts, signal);
      if (parts.steps?.includes('keptObjects') ?? true) await createKept(parts, signal);
      return;
    } catch (error) {
      if (signal.aborted || !isApiError(error) || !PASSING.includes(error.reason)) throw error;
      const cause = error.message;
      parts.logger.warn('cannot create the bootstrap objects; retrying', { cause });
      await delay(parts.clock, RETRY_MS, signal);
    }
  }
}

/**
 * Namespaces first, since everything else may live in one; then all at once, so that a new cluster
 * waits for two writes and not for two hundred.
 */
async function createDefaults(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  const { loopback, definitions } = parts;
  const create = (path: string, objects: readonly KubernetesObject[]): Promise<void> =>
    unlessUndecodable(parts, createMissing(collection(loopback, path, signal), objects));
  await create('/api/v1/namespaces', BOOTSTRAP_NAMESPACES);
  await Promise.all([
    unlessUndecodable(parts, bootstrapRbac(loopback, signal)),
    create('/apis/scheduling.k8s.io/v1/priorityclasses', BOOTSTRAP_PRIORITY_CLASSES),
    create(`${FLOW_CONTROL}/prioritylevelconfigurations`, BOOTSTRAP_PRIORITY_LEVELS),
    create(`${FLOW_CONTROL}/flowschemas`, BOOTSTRAP_FLOW_SCHEMAS),
    create('/apis/apiregistration.k8s.io/v1/apiservices', builtinApiServices(definitions)),
  ]);
}

/** The first namespaces have these before the server is ready; a controller does the rest. */
async function createKept(parts: BootstrapParts, signal: AbortSignal): Promise<void> {
  await Promise.all(
    parts.keptObjects.flatMap((kept) =>
      namespacesOf(kept).map((namespace) =>
        unlessUndecodable(parts, keepObject(parts.loopback, kept, namespace, signal)),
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

function namespacesOf({ object }: KeptObject): readonly string[] {
  const { namespace } = object.metadata;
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
        // The caches are full by now: a restart asks the store for nothing.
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
