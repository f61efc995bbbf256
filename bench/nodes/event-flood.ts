/** Kubelets that create Events as fast as the server takes them. */
import type { ApiTarget } from '../harness/api-cluster';
import { Connection } from './connection';

/** What a flood achieved. */
export interface FloodResult {
  readonly perSecond: number;
  readonly failed: number;
}

const EVENTS = '/api/v1/namespaces/default/events';
/** After a rejection or a broken connection, as `Retry-After` asks. */
const RETRY_MS = 1000;

/** Keeps `inFlight` creates going, spread over `users`, until the returned function is called. */
export function startEventFlood(
  users: readonly ApiTarget[],
  inFlight: number,
): () => Promise<FloodResult> {
  const connections = users.slice(0, inFlight).map((user) => new Connection(user));
  const startMs = performance.now();
  let created = 0;
  let failed = 0;
  let isOver = false;
  const write = async (writer: number): Promise<void> => {
    const connection = connections[writer % connections.length] as Connection;
    while (!isOver) {
      const { status } = await connection.send('POST', EVENTS, eventOf(writer));
      if (status === 201) created += 1;
      else {
        failed += 1;
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  };
  const writers = Array.from({ length: inFlight }, (_, writer) => write(writer));
  return async () => {
    isOver = true;
    const result = { perSecond: (created * 1000) / (performance.now() - startMs), failed };
    await Promise.all(writers);
    for (const connection of connections) connection.close();
    return result;
  };
}

function eventOf(pod: number): object {
  return {
    metadata: { generateName: `p${pod}.` },
    involvedObject: { apiVersion: 'v1', kind: 'Pod', namespace: 'default', name: `p${pod}` },
    source: { component: 'kubelet', host: `n${pod}` },
    type: 'Warning',
    reason: 'BackOff',
    message: `Back-off restarting failed container c in pod p${pod}`,
  };
}
