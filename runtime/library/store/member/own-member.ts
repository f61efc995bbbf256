/**
 * The program's way to its own member, which may not run yet. A founder waits for all the others
 * (S68), and `openStore` resolves meanwhile, because a program may await each before the next.
 */
import { unusableLink } from '../../../../base/node/network/unusable-link';
import type { Network } from '../../../../base/ports/network';
import { withLogin } from '../../../../store/wire';
import type { RunningMember } from './member-handle';
import type { MemberPlan } from './plan';

/** A member from its first start on. */
export class OwnMember {
  /** Reaches the member directly, and the others with its login. */
  readonly network: Network;
  /** Rejects if the start fails. The member then holds nothing. */
  readonly started: Promise<unknown>;
  /** Resolves with the cause if the start fails, or the member stops by itself. */
  readonly failed: Promise<unknown>;
  /** What the first start waits for. */
  obstacle = 'its member is starting';
  /** As planned, until the member has started and knows its IDs. */
  config: MemberPlan['config'];
  readonly #cancel = new AbortController();
  #running: { readonly member: RunningMember; readonly signed: Network } | undefined;

  /** `start` may go on after its signal has aborted. */
  constructor(
    planned: MemberPlan['config'],
    peers: Network,
    start: (signal: AbortSignal) => Promise<RunningMember>,
  ) {
    this.config = planned;
    const starting = start(this.#cancel.signal).then((member) => {
      const { config, password } = member;
      this.config = config;
      const signed = withLogin(peers, { isMember: true, password }, config.clusterId);
      this.#running = { member, signed };
      return member;
    });
    this.started = starting;
    this.failed = starting.then(
      (member) => member.failed,
      (error: unknown) => error,
    );
    this.network = {
      listen: () => Promise.reject(new Error('A client does not listen')),
      dial: (address, protocol, handler) => {
        if (this.#running === undefined) return unusableLink(address, handler, this.obstacle);
        const { member, signed } = this.#running;
        if (address === planned.address) return member.dial(handler);
        return signed.dial(address, protocol, handler);
      },
    };
  }

  /** Ends the start's wait for peers, or else the member. */
  async stop(): Promise<void> {
    this.#cancel.abort();
    await Promise.allSettled([this.started]);
    await this.#running?.member.stop();
  }
}
