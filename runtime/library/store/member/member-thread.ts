/** The program's handle on the worker thread that runs its member. */
import type { MessagePort } from 'node:worker_threads';
import { abortable, onAbort } from '../../../../base/async/abortable';
import { KeelsonError } from '../../../../base/error';
import { keepOwner } from '../../../../base/node/disk/keep-owner';
import { builtPath, requireNative } from '../../../../base/node/package-info';
import { CallThread } from '../../../../base/node/thread/call-thread';
import type { LogFields, Logger } from '../../../../base/ports/logger';
import { replicaThreadLimits } from '../../../process-tuning';
import type { RaftLogger } from '../../raft/options';
import type { Failure } from './failure';
import type { MemberHost } from './member-host';
import type { MemberPlan } from './plan';
import type { FirstStartWatch, MemberIdentity } from './start-embedded';

/** A store without peers logs this as information, because a stall costs it no election. */
const STALL_WARNING = 'the event loop was stalled';

/** A member that listens. */
export interface MemberThread extends MemberIdentity {
  /** Resolves with the cause if the member stops by itself. */
  readonly failed: Promise<unknown>;
  /** Hands it one end of a link, for `dialPort`. */
  readonly connect: (port: MessagePort) => void;
  /** Closes the member, unless it has failed, and ends the thread. */
  readonly stop: () => Promise<void>;
}

/** Starts the member. If that fails, its thread has ended. */
export async function startMemberThread(
  plan: MemberPlan,
  logger: Logger,
  watch?: FirstStartWatch,
): Promise<MemberThread> {
  const thread = new CallThread<MemberHost>(
    builtPath('runtime/library/store/member/entry.ts'),
    (_id, line) => {
      const [level, message, fields] = JSON.parse(line) as [keyof RaftLogger, string, LogFields?];
      const isHarmless = plan.network === undefined && message === STALL_WARNING;
      // A program that has passed no logger would get each warning on its stderr.
      logger[isHarmless || message === 'slow request' ? 'info' : level](message, fields ?? {});
    },
    replicaThreadLimits(),
  );
  try {
    // Node unloads an addon with the last thread that loaded it, but LevelDB's own thread runs on.
    requireNative('classic-level/binding');
  } catch (error) {
    await thread.exit();
    throw error;
  }
  // The thread's own handler does not run when the program exits.
  const giveBack = keepOwner(plan.directory);
  const exit = (): Promise<void> => thread.exit().finally(giveBack);
  const opening = thread.call('open', plan).then((result) => {
    if ('failure' in result) throw errorOf(result.failure);
    return result;
  });
  if (watch && plan.first) void followFirstStart(thread, opening, watch);
  // The call fails only with the thread, which `opening` reports.
  const cancel = (): void => void thread.call('cancelOpen').catch(() => undefined);
  const stopListening = onAbort(watch?.signal, cancel);
  const identity = await opening.finally(stopListening).catch(async (error: unknown) => {
    await exit();
    throw error;
  });
  let hasEnded = false;
  const failed = new Promise((resolve) => {
    void endOf(thread).then((error) => {
      hasEnded = true;
      if (error === undefined) return;
      logger.error('the store has stopped', { error: error.message });
      resolve(error);
    });
  });
  return {
    ...identity,
    failed,
    connect: (port) => void thread.call('connect', port).catch(() => port.close()),
    stop: () => (hasEnded ? exit() : thread.call('close').finally(exit)),
  };
}

async function followFirstStart(
  thread: CallThread<MemberHost>,
  opening: Promise<unknown>,
  { onWait }: FirstStartWatch,
): Promise<void> {
  const over = new AbortController();
  void Promise.allSettled([opening]).then(() => over.abort());
  for (;;) {
    const wait = await abortable(thread.call('nextWait'), over.signal).catch(() => undefined);
    onWait(wait);
    if (wait === undefined) break;
  }
}

/** The failure that has stopped the member, or that of the thread itself. */
function endOf(thread: CallThread<MemberHost>): Promise<Error | undefined> {
  return thread.call('ended').then(
    (failure) => failure && errorOf(failure),
    (error: unknown) => error as Error,
  );
}

function errorOf(failure: Failure): Error {
  return new KeelsonError(failure.code, failure.message, failure);
}
