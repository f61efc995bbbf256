/** Where the faults of `keelson fault` are: in an API server, or in the hub of the store. */
import { ControlClient } from '../../../admin/api/client';
import { apiFaultCalls } from '../../../admin/api/fault-calls';
import { findControlTarget, type TargetOptions } from '../../../admin/api/target';
import type { FaultStatus } from '../../../apiserver/control';
import { CommandError } from '../../../base/failure';
import type { FaultCalls } from '../../../base/faults/handle';
import { hubIn, NoHubError } from '../../../runtime/store-faults/call-hub';
import { readUpFile } from '../../../setup/connect/up-file';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import type { StoreFaultStatus } from '../../../store/faults/contract';
import { faultCallsOf } from '../../../store/faults/hub/calls';
import type { ControlFlags } from '../control-output';

/** The flags of all fault commands. */
export interface FaultFlags extends ControlFlags {
  readonly store?: boolean;
}

type Status = FaultStatus | StoreFaultStatus;
type Faults = FaultCalls<never, Status>;

/** Through a load balancer, each command would reach a different server's faults. */
export function apiFaults(flags: FaultFlags): Faults {
  const target = findControlTarget(flags);
  if (target.backendContexts.length === 0) return apiFaultCalls(new ControlClient(target));
  throw new CommandError(
    'Each API server of this cluster has its own faults. Choose one with --context: ' +
      `${target.backendContexts.join(', ')}.`,
  );
}

/** The faults of the store in `--data-dir`. */
export function storeFaults({ kubeconfig, dataDir }: FaultFlags): Faults {
  if (kubeconfig !== undefined) {
    throw new CommandError('Faults of the store need --data-dir, and not --kubeconfig.');
  }
  const call = hubIn(dataPaths(dataDir).root);
  return faultCallsOf((name, args) =>
    call(name, args).catch((error: unknown) => {
      throw error instanceof CommandError ? error : new CommandError((error as Error).message);
    }),
  );
}

/** The IDs of the store's faults start with a letter. */
export function ownerOf(id: string, flags: FaultFlags): Faults {
  return id.startsWith('s') ? storeFaults(flags) : apiFaults(flags);
}

/** Runs a call on the API's faults and on the store's, as far as the flags' cluster has them. */
export async function onAll(
  flags: FaultFlags,
  call: (faults: Faults) => Promise<Status[]>,
): Promise<Status[]> {
  if (flags.store === true) return call(storeFaults(flags));
  const { ofApi, ofStore } = await askAll(
    flags,
    () => call(apiFaults(flags)),
    () => call(storeFaults(flags)),
  );
  return [...(ofApi ?? []), ...(ofStore ?? [])];
}

/** Asks the API and the store's hub, as far as the flags' cluster has them. */
export async function askAll<OfApi, OfStore>(
  flags: TargetOptions,
  askApi: () => Promise<OfApi>,
  askStore: () => Promise<OfStore>,
): Promise<{ readonly ofApi?: OfApi; readonly ofStore?: OfStore }> {
  // A context of `keelson kind` leads to another cluster than that of the data directory.
  const isElsewhere = flags.kubeconfig !== undefined || flags.context?.startsWith('kind-') === true;
  const up = isElsewhere ? undefined : readUpFile(dataPaths(flags.dataDir).up);
  if (up?.etcd === undefined) return { ofApi: await askApi() };
  if (up.processes.every(({ role }) => role === 'replica')) return { ofStore: await askStore() };
  const ofApi = await askApi();
  try {
    return { ofApi, ofStore: await askStore() };
  } catch (error) {
    // `keelson serve` has only the API's.
    if (error instanceof NoHubError) return { ofApi };
    throw error;
  }
}
