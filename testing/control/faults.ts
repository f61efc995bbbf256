/** `k.faults`: fault injection through the `/keelson/v1/faults` routes. */
import type { FaultSpec, FaultStatus, HeldRequest } from '../../apiserver/control';
import type { ControlCalls } from '../../runtime/control/client';
import { waitQuery, type WaitOptions } from './wait-for';

/** A request that a `hold` fault is holding. */
export interface Held extends HeldRequest {
  /** Lets this request proceed. */
  release(): Promise<void>;
}

/** An installed fault. */
export interface Fault {
  readonly id: string;
  status(): Promise<FaultStatus>;
  /** How often it has fired so far. */
  fired(): Promise<number>;
  /** Waits until it has fired `times` times in total, once by default. */
  waitUntilFired(times?: number, options?: WaitOptions): Promise<void>;
  /** Waits until it holds a request, and returns the oldest. */
  held(options?: WaitOptions): Promise<Held>;
  /** Lets all held requests proceed, and returns their number. The fault stays installed. */
  release(): Promise<number>;
  /** Ends the fault: what it holds or delays proceeds. Its counts stay readable. */
  remove(): Promise<void>;
}

/** The faults of one server. */
export interface Faults {
  /** The fault is in effect, also on open watches, when this resolves. */
  add(spec: FaultSpec): Promise<Fault>;
  list(): Promise<FaultStatus[]>;
  /** Removes all faults, and returns their final counts. */
  clear(): Promise<FaultStatus[]>;
}

/** Implements {@link Faults} for the server behind `client`. */
export function faultsOf(client: ControlCalls): Faults {
  const all = async (method: string): Promise<FaultStatus[]> =>
    (await client.call<{ items: FaultStatus[] }>(method, 'faults')).items;
  return {
    add: async (spec) => {
      const { id } = await client.call<FaultStatus>('POST', 'faults', { body: spec });
      return faultOf(client, id);
    },
    list: () => all('GET'),
    clear: () => all('DELETE'),
  };
}

function faultOf(client: ControlCalls, id: string): Fault {
  const path = `faults/${id}`;
  let finalStatus: FaultStatus | undefined;
  const status = async (): Promise<FaultStatus> => finalStatus ?? client.call('GET', path);
  const wait = (until: Record<string, number>, options?: WaitOptions): Promise<FaultStatus> => {
    const query = { ...waitQuery(options), ...until };
    return client.call('GET', `${path}/wait`, { query, idleTimeoutMs: 0 });
  };
  const release = (request?: number): Promise<{ released: number }> =>
    client.call('POST', `${path}/release`, { query: { request } });
  return {
    id,
    status,
    fired: async () => (await status()).fired,
    waitUntilFired: async (fired = 1, options) => {
      await wait({ fired }, options);
    },
    held: async (options) => {
      const request = (await wait({ held: 1 }, options)).held[0] as HeldRequest;
      return { ...request, release: () => release(request.id).then(() => undefined) };
    },
    release: async () => (await release()).released,
    remove: async () => {
      finalStatus ??= await client.call<FaultStatus>('DELETE', path);
    },
  };
}
