/**
 * Decides whether a follower is passive, and so learns of commits late (R16). It is not while a
 * request or a watch waits for one. A read of the local state waits for no commit, but would see
 * that delay. So the first such read catches up, and the follower then stays current for a while.
 */
import { KeelsonError } from '../../base/error';
import type { Clock } from '../../base/ports/clock';
import type { RaftStatus } from '../../raft';

const ATTENTIVE_MS = 1_000;
/** A local read must also be served without a leader. */
const CATCH_UP_MS_MAX = 50;

/** What tells who needs a member's commits. */
export interface AttentionOptions {
  readonly clock: Clock;
  readonly status: () => Pick<RaftStatus, 'role' | 'leaderId' | 'lastIndex' | 'appliedIndex'>;
  /** Whether a watch or another client needs every commit. */
  readonly isFollowed: () => boolean;
  /** Whether a write or a linearizable read is pending. */
  readonly hasRequests: () => boolean;
  /** A linearizable read. It also makes the leader send the commits that it has withheld. */
  readonly catchUp: () => Promise<unknown>;
}

/** One member's need for commits. */
export class Attention {
  readonly #options: AttentionOptions;
  #untilMs = -Infinity;
  #catchingUp: Promise<void> | undefined;

  constructor(options: AttentionOptions) {
    this.#options = options;
  }

  get isPassive(): boolean {
    const { clock, isFollowed, hasRequests } = this.#options;
    return !isFollowed() && !hasRequests() && clock.monotonicMs() >= this.#untilMs;
  }

  /** Call it before a client sees the local state, and wait for the promise if there is one. */
  attend(): Promise<void> | undefined {
    const { clock, isFollowed } = this.#options;
    const nowMs = clock.monotonicMs();
    const isCurrent = nowMs < this.#untilMs || isFollowed();
    this.#untilMs = nowMs + ATTENTIVE_MS;
    if (!isCurrent) this.#wake();
    return this.#catchingUp;
  }

  #wake(): void {
    const { clock, status, catchUp } = this.#options;
    const { role, leaderId, lastIndex, appliedIndex } = status();
    if (role === 'leader' || leaderId === undefined) return;
    const caughtUp = catchUp().catch((error: unknown) => {
      if (!(error instanceof KeelsonError)) throw error;
    });
    if (appliedIndex >= lastIndex) return;
    const { promise, resolve }: PromiseWithResolvers<void> = Promise.withResolvers();
    const end = (): void => {
      cancel();
      if (this.#catchingUp === promise) this.#catchingUp = undefined;
      resolve();
    };
    const cancel = clock.after(CATCH_UP_MS_MAX, end);
    void caughtUp.then(end);
    this.#catchingUp = promise;
  }
}
