/** `keelson fault …`: calls the fault routes and prints the results. */
import type { FaultStatus } from '../../../apiserver/control';
import { MATCH_FIELDS } from '../../../apiserver/control/match';
import { FAULT_OPTIONS } from '../../../apiserver/control/faults/spec';
import { CommandError } from '../../../base/failure';
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget } from '../../../admin/api/target';
import { printTable } from '../../output/print';
import { pairs, pick, plural, report, type ControlFlags } from '../control-output';

interface FaultList {
  readonly items: readonly FaultStatus[];
}

export async function runFaultAdd(action: string, flags: ControlFlags): Promise<void> {
  const body = { action, match: pick(flags, MATCH_FIELDS), ...pick(flags, FAULT_OPTIONS) };
  const fault = await connect(flags).call<FaultStatus>('POST', 'faults', { body });
  report(flags, fault, fault.id);
}

export async function runFaultList(flags: ControlFlags): Promise<void> {
  const list = await connect(flags).call<FaultList>('GET', 'faults');
  if (flags.output === 'json' || list.items.length === 0) {
    report(flags, list, 'No faults.');
    return;
  }
  const rows = list.items.map(({ id, fired, held, spec: { action, match = {}, ...options } }) => ({
    ID: id,
    ACTION: action,
    FIRED: fired,
    HELD: held.length,
    MATCH: pairs(match),
    OPTIONS: pairs(options),
  }));
  printTable(['ID', 'ACTION', 'FIRED', 'HELD', 'MATCH', 'OPTIONS'], rows);
}

export async function runFaultWait(id: number, flags: ControlFlags): Promise<void> {
  const options = { query: pick(flags, ['fired', 'held', 'timeoutMs']), idleTimeoutMs: 0 };
  const fault = await connect(flags).call<FaultStatus>('GET', `faults/${id}/wait`, options);
  report(flags, fault, `Fault ${id} has fired ${plural(fault.fired, 'time')}.`);
}

export async function runFaultRelease(id: number, flags: ControlFlags): Promise<void> {
  const result = await connect(flags).call<{ released: number }>('POST', `faults/${id}/release`);
  report(flags, result, `Released ${plural(result.released, 'request')}.`);
}

export async function runFaultRemove(id: number, flags: ControlFlags): Promise<void> {
  const fault = await connect(flags).call<FaultStatus>('DELETE', `faults/${id}`);
  report(flags, fault, `Removed fault ${id}, which fired ${plural(fault.fired, 'time')}.`);
}

export async function runFaultClear(flags: ControlFlags): Promise<void> {
  const list = await connect(flags).call<FaultList>('DELETE', 'faults');
  report(flags, list, `Removed ${plural(list.items.length, 'fault')}.`);
}

/** Through a load balancer, each command would reach a different server's faults. */
function connect(flags: ControlFlags): ControlClient {
  const target = findControlTarget(flags);
  if (target.backendContexts.length === 0) return new ControlClient(target);
  throw new CommandError(
    'Each API server of this cluster has its own faults. Choose one with --context: ' +
      `${target.backendContexts.join(', ')}.`,
  );
}
