/** Maps a resource name to its REST path, without discovery requests, which faults can hit. */
import { delay } from '../../../base/ports/clock';
import { apiVersionOf } from '../../machinery/object';
import { badRequest, isApiError, quoted } from '../../machinery/status';
import type { ControlDependencies } from '../dependencies';
import { integerQuery, requiredQuery } from '../query';
import { resolveResource } from '../resource-names';
import type { ControlRequest, ControlRoute } from '../route';

/** The response of `GET resolve`. */
export interface ResolvedResource {
  readonly apiVersion: string;
  readonly kind: string;
  /** The plural, without its group. */
  readonly resource: string;
  readonly namespaced: boolean;
}

const RETRY_MS = 5;

/** `GET resolve`. With `timeoutMs`, it waits for the resource of a new CRD. */
export function resolveRoute(dependencies: ControlDependencies): ControlRoute {
  const { clock } = dependencies;
  return {
    method: 'GET',
    path: 'resolve',
    query: ['resource', 'apiVersion', 'timeoutMs'],
    handle: async (request) => {
      const deadlineMs = clock.monotonicMs() + (integerQuery(request.query, 'timeoutMs') ?? 0);
      for (;;) {
        try {
          return await resolve(dependencies, request);
        } catch (error) {
          const isOver = clock.monotonicMs() >= deadlineMs || request.signal.aborted;
          if (isOver || !isApiError(error, 'BadRequest')) throw error;
        }
        await delay(clock, RETRY_MS, request.signal);
      }
    },
  };
}

async function resolve(
  dependencies: ControlDependencies,
  { query, signal }: ControlRequest,
): Promise<ResolvedResource> {
  const name = requiredQuery(query, 'resource');
  const versions = await resolveResource(dependencies, name, signal);
  const apiVersion = query.get('apiVersion') ?? apiVersionOf(versions[0]);
  const found = versions.find((each) => apiVersionOf(each) === apiVersion);
  if (found === undefined) {
    const served = [...new Set(versions.map(apiVersionOf))].join(', ');
    throw badRequest(`${quoted(name)} is not served in ${quoted(apiVersion)}, only in ${served}`);
  }
  return { apiVersion, kind: found.kind, resource: found.resource, namespaced: found.isNamespaced };
}
