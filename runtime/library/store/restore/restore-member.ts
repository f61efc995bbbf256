/** `restoreStore`, on the program's side of the helper that does the work. */
import { resolve } from 'node:path';
import { types } from 'node:util';
import { checkArgument, checkFields, PATH } from '../../../../base/arguments/check-fields';
import { onAbort } from '../../../../base/async/abortable';
import { KeelsonError } from '../../../../base/error';
import { libraryLogger } from '../../../../base/node/log/library-logger';
import { RealClock } from '../../../../base/node/real-clock';
import { builtPath } from '../../../../base/node/package-info';
import { HelperCalls } from '../../../../base/node/process/offload/helper-calls';
import { launchHelper } from '../../../../base/node/process/offload/launch';
import { isCurrentTime } from '../../../../store/first-revision';
import { checkMembers } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import type { RestoredStore, RestoreStoreOptions } from './contract';
import { SOLE_ADDRESS, SOLE_ID } from '../../../../store/replica/first-start/sole-identity';
import { checkOptions, DEFAULT_CLUSTER, rejectFile } from '../member/plan';
import type { RestoreHost, RestoreTask } from './restore-host';

const CALLER = 'restoreStore';

const RULES = {
  restoredAt: {
    expected: 'a valid Date',
    accepts: (value: unknown) => types.isDate(value) && !Number.isNaN(value.getTime()),
  },
  bumpRevision: {
    expected: 'a non-negative integer',
    accepts: (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0,
  },
};

/** Checks the arguments, and resolves once the directory is complete and the helper has ended. */
export async function restoreMember(
  path: string,
  options: DurableOptions,
  restoreOptions: RestoreStoreOptions,
): Promise<RestoredStore> {
  const task = taskOf(path, options, restoreOptions);
  const { signal, logger = libraryLogger('keelson/store', new RealClock()) } = options;
  signal?.throwIfAborted();
  const helper = launchHelper(builtPath('runtime/library/store/restore/entry.ts'), {});
  const calls = new HelperCalls<RestoreHost>(helper, new RealClock());
  const restoring = calls.call('restore', task);
  // The restore reports a helper that has ended.
  const stopListening = onAbort(signal, () => void calls.call('abort').catch(() => undefined));
  const result = await restoring.finally(stopListening).finally(() => calls.exit());
  if ('code' in result) {
    signal?.throwIfAborted();
    throw new KeelsonError(result.code, result.message, result);
  }
  const { warnings, ...restored } = result;
  for (const warning of warnings) logger.warn(warning);
  return restored;
}

function taskOf(path: string, options: DurableOptions, given: RestoreStoreOptions): RestoreTask {
  checkArgument(CALLER, 'path', path, PATH);
  const checked = checkOptions(options, CALLER);
  checkFields(CALLER, given, RULES);
  const { id = SOLE_ID, members, cluster = DEFAULT_CLUSTER } = options;
  // All of them become voters, even if this one had joined.
  if (members !== undefined) checkMembers(CALLER, { ...checked, id, members, join: false });
  const directory = resolve(options.directory);
  rejectFile(directory);
  return {
    path: resolve(path),
    directory,
    id,
    members: { ...(members ?? { [SOLE_ID]: SOLE_ADDRESS }) },
    cluster,
    restoredAtMs: timeOf(given, Object.keys(members ?? {}).length, new RealClock().wallMs()),
    bumpRevision: given.bumpRevision,
  };
}

/** Members restore independently, so only the caller can give them the same time. */
function timeOf({ restoredAt }: RestoreStoreOptions, memberCount: number, nowMs: number): number {
  if (restoredAt === undefined && memberCount <= 1) return Math.floor(nowMs);
  if (restoredAt !== undefined && isCurrentTime(restoredAt.getTime(), nowMs)) {
    return restoredAt.getTime();
  }
  const fault =
    restoredAt === undefined ? 'is required for several members' : 'is over a day from now';
  throw new TypeError(
    `${CALLER}: "restoredAt" ${fault}. Note the current time once, and pass it for every member ` +
      `in the third argument, as in { restoredAt: new Date('${new Date(nowMs).toISOString()}') }.`,
  );
}
