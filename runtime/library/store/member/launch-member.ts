/** Starts the helper of a member, in every form of a durable store. */
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { builtPath } from '../../../../base/node/package-info';
import type { Helper } from '../../../../base/node/process/offload/contract';
import { launchHelper } from '../../../../base/node/process/offload/launch';
import { requireLockingRuntime } from '../../../../base/node/disk/file-lock';
import { REPLICA_MALLOC_ENV } from '../../../malloc-tuning';
import { replicaFlags, replicaThreadLimits } from '../../../process-tuning';
import type { DurableOptions } from '../open-options';

/** Gives a helper that does nothing until it is called. */
export type Launch = () => Helper;

/** Starts a helper with the settings of a replica. */
export function launchMember(): Helper {
  requireLockingRuntime();
  return launchHelper(builtPath('runtime/library/store/member/entry.ts'), {
    // The program's flags stay behind, so they do not count.
    flags: replicaFlags(availableParallelism(), ''),
    env: REPLICA_MALLOC_ENV,
    threadLimits: replicaThreadLimits,
  });
}

/** Starts the helper before `open`, so that both load at once. `options` are unchecked. */
export async function launchEarly<T>(
  options: DurableOptions,
  open: (launch: Launch) => Promise<T>,
): Promise<T> {
  const early = tryToLaunch(options);
  try {
    return await open(() => early.pop() ?? launchMember());
  } finally {
    early.pop()?.kill();
  }
}

function tryToLaunch(options: DurableOptions): Helper[] {
  try {
    // A shared directory with a lock most likely has a host.
    const isGuest = options.shared === true && existsSync(join(options.directory, 'lock'));
    return isGuest ? [] : [launchMember()];
  } catch {
    // The opening meets the same fault, and first checks the options.
    return [];
  }
}
