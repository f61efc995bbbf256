/** `k.faults`: fault injection through the `/keelson/v1/faults` routes. */
import type { FaultSpec, FaultStatus, HeldRequest } from '../../apiserver/control';
import {
  checkArgument,
  isOptions,
  OBJECT,
  rejectExtra,
  type Rule,
} from '../../base/arguments/check-fields';
import { waitQuery, type ClientFor, type WaitOptions } from './wait-for';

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

interface FaultList {
  readonly items: FaultStatus[];
}

const COUNT: Rule = { expected: 'an integer', accepts: Number.isInteger };
/** Checks `match`. A RegExp or Map would be sent as `{}`, which matches every request. */
const MATCH: Rule = {
  expected: 'an object of fields to match',
  accepts: (value) => value === undefined || isOptions(value),
};

/** Implements {@link Faults}. */
export function faultsOf(clientFor: ClientFor): Faults {
  const list = async (method: string): Promise<FaultStatus[]> =>
    (await clientFor(method).call<FaultList>('GET', 'faults')).items;
  return {
    add: async (body) => {
      checkArgument('faults.add', 'spec', body, OBJECT);
      checkArgument('faults.add', 'match', body.match, MATCH);
      const { id } = await clientFor('faults.add').call<FaultStatus>('POST', 'faults', { body });
      return faultOf(clientFor, id);
    },
    list: () => list('faults.list'),
    clear: async (...extra: unknown[]) => {
      rejectExtra('faults.clear', extra, 'It removes all faults. For one, call fault.remove().');
      return (await clientFor('faults.clear').call<FaultList>('DELETE', 'faults')).items;
    },
  };
}

function faultOf(clientFor: ClientFor, id: string): Fault {
  const path = `faults/${id}`;
  let finalStatus: FaultStatus | undefined;
  const status = async (method: string): Promise<FaultStatus> =>
    finalStatus ?? clientFor(method).call('GET', path);
  const wait = (method: string, query: Record<string, number>): Promise<FaultStatus> =>
    clientFor(method).call('GET', `${path}/wait`, { query, idleTimeoutMs: 0 });
  const release = async (request?: number): Promise<{ released: number }> =>
    clientFor('release').call('POST', `${path}/release`, { query: { request } });
  return {
    id,
    status: () => status('status'),
    fired: async () => (await status('fired')).fired,
    waitUntilFired: async (times = 1, options) => {
      checkArgument('waitUntilFired', 'times', times, COUNT);
      await wait('waitUntilFired', { ...waitQuery('waitUntilFired', options), fired: times });
    },
    held: async (options) => {
      const { held } = await wait('held', { ...waitQuery('held', options), held: 1 });
      const request = held[0] as HeldRequest;
      return { ...request, release: () => release(request.id).then(() => undefined) };
    },
    release: async () => (await release()).released,
    remove: async () => {
      finalStatus ??= await clientFor('remove').call<FaultStatus>('DELETE', path);
    },
  };
}
