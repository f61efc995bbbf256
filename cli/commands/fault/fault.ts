/** `keelson fault …`: calls the API's fault routes or the store's hub, and prints the results. */
import { MATCH_FIELDS } from '../../../apiserver/control/match';
import { FAULT_ACTIONS, FAULT_OPTIONS } from '../../../apiserver/control/faults/spec';
import { CommandError } from '../../../base/failure';
import type { FaultGoal } from '../../../base/faults/handle';
import { STORE_ACTIONS, STORE_MATCH_FIELDS } from '../../../store/faults/hub/spec';
import { printTable } from '../../output/print';
import { pairs, pick, plural, report } from '../control-output';
import { apiFaults, onAll, ownerOf, storeFaults, type FaultFlags } from './targets';

const OPTIONS = [...FAULT_OPTIONS, 'dropAbandoned'];

export async function runFaultAdd(action: string, flags: FaultFlags): Promise<void> {
  const ofApi = pick(flags, MATCH_FIELDS);
  const ofStore = pick(flags, STORE_MATCH_FIELDS);
  const isForStore =
    flags.store === true ||
    Object.keys(ofStore).length > 0 ||
    (Object.hasOwn(STORE_ACTIONS, action) && !Object.hasOwn(FAULT_ACTIONS, action));
  if (isForStore && Object.keys(ofApi).length > 0) {
    throw new CommandError(
      'A fault of the store matches by --operation, --prefix and --client, and takes no flag ' +
        'that matches API requests.',
    );
  }
  const spec = { action, match: isForStore ? ofStore : ofApi, ...pick(flags, OPTIONS) };
  const fault = await (isForStore ? storeFaults(flags) : apiFaults(flags)).add(spec as never);
  report(flags, fault, fault.id);
}

export async function runFaultList(flags: FaultFlags): Promise<void> {
  const items = await onAll(flags, (faults) => faults.list());
  if (flags.output === 'json' || items.length === 0) {
    report(flags, { items }, 'No faults.');
    return;
  }
  const rows = items.map(({ id, fired, held, spec: { action, match = {}, ...options } }) => ({
    ID: id,
    ACTION: action,
    FIRED: fired,
    HELD: held.length,
    MATCH: pairs(match),
    OPTIONS: pairs(options),
  }));
  printTable(['ID', 'ACTION', 'FIRED', 'HELD', 'MATCH', 'OPTIONS'], rows);
}

export async function runFaultWait(id: string, flags: FaultFlags & FaultGoal): Promise<void> {
  const { held, fired = held === undefined ? 1 : 0, timeoutMs } = flags;
  const fault = await ownerOf(id, flags).wait(id, { fired, held, timeoutMs });
  report(flags, fault, `Fault ${id} has fired ${plural(fault.fired, 'time')}.`);
}

export async function runFaultRelease(id: string, flags: FaultFlags): Promise<void> {
  const released = await ownerOf(id, flags).release(id);
  report(flags, { released }, `Released ${plural(released, 'request')}.`);
}

export async function runFaultRemove(id: string, flags: FaultFlags): Promise<void> {
  const fault = await ownerOf(id, flags).remove(id);
  report(flags, fault, `Removed fault ${id}, which fired ${plural(fault.fired, 'time')}.`);
}

export async function runFaultClear(flags: FaultFlags): Promise<void> {
  const items = await onAll(flags, (faults) => faults.clear());
  report(flags, { items }, `Removed ${plural(items.length, 'fault')}.`);
}
