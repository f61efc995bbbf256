/** The routes under `/keelson/v1/faults`. */
import type { Clock } from '../../../base/ports/clock';
import { badRequest, serviceUnavailable, timeout } from '../../machinery/status';
import { integerQuery } from '../query';
import type { ControlRequest, ControlRoute } from '../route';
import { controlNotFound } from '../route-table';
import type { Fault, FaultStatus } from './fault';
import type { FaultSet } from './fault-set';

/** Below the 5 s test timeout of jest and vitest, so that our message is the one shown. */
export const WAIT_TIMEOUT_MS = 4000;

/** Adds, lists, removes, awaits and releases faults. */
export function faultRoutes(faults: FaultSet, clock: Clock): readonly ControlRoute[] {
  const find = ({ params }: ControlRequest): Fault => faults.get(params['id'] ?? '');
  const remove = (fault: Fault): FaultStatus => {
    faults.remove(fault);
    return fault.status();
  };
  return [
    {
      method: 'POST',
      path: 'faults',
      status: 201,
      handle: async ({ body, signal }) => (await faults.add(body, signal)).status(),
    },
    {
      method: 'GET',
      path: 'faults',
      handle: () => ({ items: faults.all.map((fault) => fault.status()) }),
    },
    { method: 'DELETE', path: 'faults', handle: () => ({ items: faults.all.map(remove) }) },
    { method: 'GET', path: 'faults/:id', handle: (request) => find(request).status() },
    { method: 'DELETE', path: 'faults/:id', handle: (request) => remove(find(request)) },
    {
      method: 'GET',
      path: 'faults/:id/wait',
      query: ['fired', 'held', 'timeoutMs'],
      handle: (request) => wait(find(request), request, clock),
    },
    {
      method: 'POST',
      path: 'faults/:id/release',
      query: ['request'],
      handle: (request) => release(find(request), request),
    },
  ];
}

async function wait(fault: Fault, request: ControlRequest, clock: Clock): Promise<FaultStatus> {
  const { query, signal } = request;
  const held = integerQuery(query, 'held') ?? 0;
  const fired = integerQuery(query, 'fired') ?? (query.has('held') ? 0 : 1);
  const ms = integerQuery(query, 'timeoutMs') ?? WAIT_TIMEOUT_MS;
  if (held > 0) requireHold(fault);
  const isReached = (now: FaultStatus): boolean => now.fired >= fired && now.held.length >= held;
  const isOver = (): boolean => fault.isRemoved || isReached(fault.status());
  await fault.changed.until(isOver, signal, { clock, ms });
  const status = fault.status();
  if (isReached(status)) return status;
  if (signal.aborted) throw serviceUnavailable('the server is stopping');
  if (fault.isRemoved) throw controlNotFound(`fault "${fault.id}" was removed during the wait`);
  const progress =
    status.fired < fired
      ? `has fired ${status.fired} of ${fired} times`
      : `holds ${status.held.length} of ${held} requests`;
  throw timeout(`after ${ms} ms, fault ${fault.id} ${progress}: ${JSON.stringify(fault.spec)}`);
}

function release(fault: Fault, { query, body }: ControlRequest): { released: number } {
  requireHold(fault);
  if (Object.keys(body).length > 0) throw badRequest('release takes no body: use ?request=ID');
  const id = integerQuery(query, 'request');
  const released = fault.release(id);
  if (id === undefined || released > 0) return { released };
  throw controlNotFound(`fault "${fault.id}" does not hold request ${id}`);
}

function requireHold({ id, spec: { action } }: Fault): void {
  if (action === 'hold' || action === 'commit-then-hold') return;
  throw badRequest(`fault "${id}" holds no requests: its action is "${action}", not "hold"`);
}
