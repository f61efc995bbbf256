/** The routes under `/keelson/v1/faults`. */
import type { Clock } from '../../../base/ports/clock';
import { badRequest, serviceUnavailable, timeout } from '../../machinery/status';
import { integerQuery } from '../query';
import type { ControlRequest, ControlRoute } from '../route';
import { controlNotFound } from '../route-table';
import type { Fault, FaultStatus } from './fault';
import type { FaultSet } from './fault-set';

const ERRORS = {
  invalid: badRequest,
  missing: controlNotFound,
  stopping: serviceUnavailable,
  timeout,
};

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
  const timeoutMs = integerQuery(query, 'timeoutMs');
  const problem = await fault.reach({ fired, held, timeoutMs }, clock, signal);
  if (problem !== undefined) throw ERRORS[problem.kind](problem.message);
  return fault.status();
}

function release(fault: Fault, { query, body }: ControlRequest): { released: number } {
  if (Object.keys(body).length > 0) throw badRequest('release takes no body: use ?request=ID');
  const released = fault.release(integerQuery(query, 'request'));
  if (typeof released !== 'number') throw ERRORS[released.kind](released.message);
  return { released };
}
