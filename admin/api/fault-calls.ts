/** The `/keelson/v1/faults` routes, as calls. */
import type { FaultSpec, FaultStatus } from '../../apiserver/control';
import type { FaultCalls } from '../../base/faults/handle';
import type { ControlCalls } from './client';

/** The faults of the server that `client` calls. */
export function apiFaultCalls(client: ControlCalls): FaultCalls<FaultSpec, FaultStatus> {
  const items = async (method: 'GET' | 'DELETE'): Promise<FaultStatus[]> =>
    (await client.call<{ items: FaultStatus[] }>(method, 'faults')).items;
  return {
    add: (body) => client.call('POST', 'faults', { body }),
    list: () => items('GET'),
    clear: () => items('DELETE'),
    status: (id) => client.call('GET', `faults/${id}`),
    wait: (id, goal) =>
      client.call('GET', `faults/${id}/wait`, { query: { ...goal }, idleTimeoutMs: 0 }),
    release: async (id, request) => {
      const path = `faults/${id}/release`;
      const query = { request };
      return (await client.call<{ released: number }>('POST', path, { query })).released;
    },
    remove: (id) => client.call('DELETE', `faults/${id}`),
  };
}
