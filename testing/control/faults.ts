/** `k.faults`: fault injection through the `/keelson/v1/faults` routes. */
import type { FaultSpec, FaultStatus, HeldRequest } from '../../apiserver/control';
import type { ControlCalls } from '../../admin/api/client';
import {
  faultsHandle,
  type FaultCalls,
  type FaultHandle,
  type FaultsHandle,
  type Releasable,
} from '../../base/faults/handle';
import type { ClientFor } from './wait-for';

/** A request that a `hold` fault is holding. */
export interface Held extends HeldRequest, Releasable {}

/** An installed fault. */
export interface Fault extends FaultHandle<FaultStatus, Held> {
  readonly id: string;
}

/** The faults of one server. */
export interface Faults extends FaultsHandle<FaultSpec, FaultStatus, Fault> {
  /** The fault is in effect, also on open watches, when this resolves. */
  add(spec: FaultSpec): Promise<Fault>;
}

/** Implements {@link Faults}. */
export function faultsOf(clientFor: ClientFor): Faults {
  return faultsHandle('faults', (method) => callsOf(clientFor(method)));
}

function callsOf(client: ControlCalls): FaultCalls<FaultSpec, FaultStatus> {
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
