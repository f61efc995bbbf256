/**
 * The limit on simulated Pods. A cluster is bounded by its hardware; here a mistyped replica count
 * would fill the server's memory. Controllers meet the limit as they meet a quota, as a 403.
 */
import { PODS, type Client, type ControllerContext } from '../apiserver/controllers';
import { forbidden, type ApiError } from '../apiserver/machinery/status';

/** Controllers create no Pod while the cluster holds this many. Users still can. */
export const SIMULATED_PODS_MAX = 20_000;

function limitError(detail: string): ApiError {
  const limit = `keelson simulates at most ${String(SIMULATED_PODS_MAX)} Pods`;
  return forbidden({ group: '', resource: 'pods' }, '', `${limit}, and ${detail}`);
}

/**
 * Returns the error for a workload that could never fit. It gets no further Pod, because filling
 * the cluster first would delay the error and starve every other workload.
 */
export function oversizeError(replicas: number): ApiError | undefined {
  if (replicas <= SIMULATED_PODS_MAX) return undefined;
  return limitError(`${String(replicas)} replicas were requested`);
}

/** Returns the context's client, changed to reject the creation of Pods beyond the limit. */
export function podLimitedClient(context: ControllerContext): Client {
  const { client } = context;
  const pods = context.lister(PODS);
  let pending = 0;
  return client.through(async (request) => {
    const isCreation = request.method === 'POST' && request.path.endsWith('/pods');
    if (!isCreation) return client.send(request);
    if (pods.size + pending >= SIMULATED_PODS_MAX) throw limitError('the cluster is full');
    pending++;
    try {
      return await client.send(request);
    } finally {
      pending--;
    }
  });
}
