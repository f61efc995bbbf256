/** The program's handle on the worker thread that runs its member. */
import type { MessagePort } from 'node:worker_threads';
import { abortable, onAbort } from '../../../../base/async/abortable';
import { KeelsonError } from '../../../../base/error';
import { keepOwner } from '../../../../base/node/disk/keep-owner';
import { builtPath, requireNative } from '../../../../base/node/package-info';
import { CallThread } from '../../../../base/node/thread/call-thread';
import type { LogFields, Logger } from '../../../../base/ports/logger';
import type { FirstStartWait } from '../../../../store/replica';
import { replicaThreadLimits } from '../../../process-tuning';
import type { RaftLogger } from '../../raft/options';
import type { Failure } from './failure';
import type { MemberHost } from './member-host';
import type { MemberPlan } from './plan';

/** A store without peers logs this as information, because a stall costs it no election. */
const STALL_WARNING = 'the event loop was stalled';

/** A member that listens. */
export interface MemberThread {
  /** Resolves with the cause if the member stops by itself. */
  readonly failed: Promise<unknown>;
  /** Hands it one end of a link, for `dialPort`. */
  readonly connect: (port: MessagePort) => void;
  /** The password with which other members accept the program's calls as this member's. */
  readonly password: () => Promise<string>;
  /** Closes the member, unless it has failed, and ends the thread. */
  readonly stop: () => Promise<void>;
}

/** Follows the first start of a plan that `isFounding`. */
export interface FoundingWatch {
  readonly signal: AbortSignal;
  readonly onWait: (wait: FirstStartWait) => void;
}

/** Starts the member. If that fails, its thread has ended. */
export async function startMemberThread(
  plan: MemberPlan,
  logger: Logger,
  watch?: FoundingWatch,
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
    requireNative('level');
  } catch (error) {
    await thread.exit();
    throw error;
  }
  // The thread's own handler does not run when the program exits.
  const giveBack = keepOwner(plan.directory);
  const exit = (): Promise<void> => thread.exit().finally(giveBack);
  const opening = errorOf(thread.call('open', plan));
  if (watch !== undefined) void followFounding(thread, opening, watch);
  const refusal = await opening;
  if (refusal !== undefined) {
    await exit();
    throw refusal;
  }
  let hasEnded = false;
  const failed = new Promise((resolve) => {
    void errorOf(thread.call('ended')).then((error) => {
      hasEnded = true;
      if (error === undefined) return;
      logger.error('the store has stopped', { error: error.message });
      resolve(error);
    });
  });
  return {
    failed,
    connect: (port) => void thread.call('connect', port).catch(() => port.close()),
    password: () => thread.call('password'),
    stop: () => (hasEnded ? exit() : thread.call('close').finally(exit)),
  };
}

async function followFounding(
  thread: CallThread<MemberHost>,
  opening: Promise<unknown>,
  { signal, onWait }: FoundingWatch,
): Promise<void> {
  // These calls fail only with the thread, which `opening` reports.
  const stopListening = onAbort(
    signal,
    () => void thread.call('cancelFounding').catch(() => undefined),
  );
  const ended = new AbortController();
  void opening.then(() => ended.abort());
  try {
    for (;;) onWait(await abortable(thread.call('nextWait'), ended.signal));
  } catch {
    stopListening();
  }
}

/** The failure that a call reports, or that of the thread itself. */
async function errorOf(call: Promise<Failure | undefined>): Promise<Error | undefined> {
  try {
    const failure = await call;
    return failure && new KeelsonError(failure.code, failure.message, failure);
  } catch (error) {
    return error as Error;
  }
}
