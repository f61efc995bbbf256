/**
 * Membership changes and leadership transfers from any member. Only the leader can decide one, so a
 * follower sends it there as an application message (N10). Those may be lost, and every step is
 * idempotent, so it is simply repeated until its deadline.
 */
import { delay } from '../../base/ports/clock';
import type { MemberId } from '../core';
import { isRaftError, raftError, type RaftError, type RaftErrorCode } from '../errors';
import type { CreateError } from '../service';
import type { WalIdentity } from '../wal';
import {
  changeAtLeader,
  isMemberRequest,
  type LeaderParts,
  type MemberRequest,
} from './leader-changes';
import { encodeValue } from './value-codec';

const RETRY_DELAY_MS = 20;

export interface MemberChangesOptions extends LeaderParts {
  readonly identity: WalIdentity;
  readonly deadlineMs: number;
  readonly send: (data: Uint8Array, to: MemberId) => void;
  readonly createError: CreateError;
  readonly onFailure: (error: unknown) => void;
}

type Failure = Pick<RaftError, 'message' | 'details'> & { readonly code: RaftErrorCode };

type Envelope =
  | { readonly kind: 'request'; readonly key: string; readonly request: MemberRequest }
  | { readonly kind: 'response'; readonly key: string; readonly failure: Failure | undefined };

/** Sends this member's requests to the leader, and serves those of others. */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  readonly #waiting = new Map<string, (error: RaftError | undefined) => void>();
  #lastCounter = 0;
  #isStopped = false;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /** Resolves when the leader has applied the change. */
  async request(request: MemberRequest): Promise<void> {
    const { clock, deadlineMs, createError } = this.#options;
    const giveUpMs = clock.monotonicMs() + deadlineMs;
    /** An attempt that may still take effect, whatever later ones say. */
    let inDoubt: RaftError | undefined;
    while (!this.#isStopped) {
      const error = await this.#attempt(request);
      if (error === undefined) return;
      if (isFinal(error)) throw error;
      if (error.outcome === 'unknown') inDoubt = error;
      if (clock.monotonicMs() >= giveUpMs) throw inDoubt ?? error;
      await delay(clock, RETRY_DELAY_MS);
    }
    throw inDoubt ?? createError('stopped', 'Request rejected: the member has stopped');
  }

  /** Takes a decoded application message from a peer, and ignores one of another kind. */
  receive(from: MemberId, message: unknown): void {
    const envelope = message as Envelope | null;
    if (envelope?.kind === 'request' && isMemberRequest(envelope.request)) {
      const { key } = envelope;
      void this.#serve(envelope.request).then((failure) => {
        this.#send(from, { kind: 'response', key, failure });
      });
    } else if (envelope?.kind === 'response') {
      this.#settle(envelope.key, envelope.failure);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const settle of this.#waiting.values()) settle(unknown('the member has stopped'));
  }

  async #attempt(request: MemberRequest): Promise<RaftError | undefined> {
    const { node, identity, clock, attemptMs, createError } = this.#options;
    // A leader that removed itself would leave the others without one for an election timeout.
    if (request.kind === 'remove' && request.memberId === identity.memberId) {
      await node.transferLeadership();
    }
    if (this.#isStopped) return raftError('RAFT_NOT_LEADER', 'The member has stopped');
    const { leaderId, isLeader } = node.leadership();
    if (leaderId === undefined) {
      return createError('noLeader', 'Request rejected: no leader') as RaftError;
    }
    const key = `${identity.incarnation}/${++this.#lastCounter}`;
    return new Promise((resolve) => {
      const settle = (error: RaftError | undefined): void => {
        cancel();
        this.#waiting.delete(key);
        resolve(error);
      };
      const silence = 'Request outcome unknown: the leader did not respond';
      const cancel = clock.after(attemptMs, () =>
        settle(createError('unknownOutcome', silence) as RaftError),
      );
      this.#waiting.set(key, settle);
      if (isLeader) void this.#serve(request).then((failure) => this.#settle(key, failure));
      else this.#send(leaderId, { kind: 'request', key, request });
    });
  }

  async #serve(request: MemberRequest): Promise<Failure | undefined> {
    try {
      await changeAtLeader(this.#options, request);
      return undefined;
    } catch (error) {
      if (!isRaftError(error)) this.#options.onFailure(error);
      const known = isRaftError(error) && error.outcome === 'none' && error.code !== 'RAFT_STOPPED';
      const { code, message, details } = known ? error : unknown('the leader changed');
      return { code, message, details };
    }
  }

  #settle(key: string, failure: Failure | undefined): void {
    const error = failure && raftError(failure.code, failure.message, { details: failure.details });
    this.#waiting.get(key)?.(error);
  }

  #send(to: MemberId, envelope: Envelope): void {
    this.#options.send(encodeValue(envelope, 'message'), to);
  }
}

/** Whether a retry is pointless. An unreachable quorum may only mean that the leader is new. */
function isFinal({ code, details }: RaftError): boolean {
  if (code === 'RAFT_TRANSFER_FAILED') return details['reason'] !== 'busy';
  return code === 'RAFT_CONF_CHANGE_REFUSED' && details['reason'] !== 'quorumUnreachable';
}

function unknown(reason: string): RaftError {
  return raftError('RAFT_OUTCOME_UNKNOWN', `Request outcome unknown: ${reason}`);
}
