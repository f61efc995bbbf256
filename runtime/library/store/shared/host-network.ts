/**
 * The network of a shared store's client: every address leads to the host. When a link fails, this
 * process looks whether the directory is free, and hosts the store if its member gets the lock. The
 * client does the rest, as for a replica that restarts: it dials again, repeats its writes and
 * resumes its watches.
 *
 *   guest --got the lock--> starting --> host (until it closes, or its store fails)
 *     ^--------failed----------'
 *
 * The programs first compete for a claim, so that only the winner starts a helper.
 */
import { loadWsNetwork } from '../../../../base/node/network/load-ws-network';
import { claimDirectory, seenHolderOf } from '../../../../base/node/disk/directory-lock';
import { unusableLink } from '../../../../base/node/network/unusable-link';
import type { Clock } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import type { Link, LinkHandler, Network, Protocol } from '../../../../base/ports/network';
import { describeWithCauses } from '../../../../base/thrown';
import type { MemberHandle } from '../member/member-handle';
import type { MemberPlan } from '../member/plan';
import type { SharedDirectory } from './shared-directory';
import { TakeoverClock } from './takeover-clock';

/** After a failed start, the other processes have this long to take the lock. */
const PAUSE_MS = 2_000;

type Candidate = Pick<MemberHandle, 'lock' | 'open' | 'dial' | 'expectEnd' | 'stop'>;

export interface HostNetworkOptions {
  readonly directory: SharedDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Starts a helper for the member. */
  readonly candidate: () => Candidate;
  /** Reads the directory, once the member holds its lock. */
  readonly plan: () => MemberPlan;
}

type Role =
  { readonly kind: 'guest' } | { readonly kind: 'starting' | 'host'; readonly member: Candidate };

/** Reaches the host of a directory, or becomes it. */
export class HostNetwork implements Network {
  /** Resolves with the cause if this process can no longer use the store. */
  readonly failed: Promise<unknown>;
  /** For the deadlines of requests. */
  readonly requestClock: TakeoverClock;
  readonly #options: HostNetworkOptions;
  readonly #failed = Promise.withResolvers<unknown>();
  #socket: Network | undefined;
  #role: Role = { kind: 'guest' };
  #latest: Candidate | undefined;
  #attempt: Promise<void> | undefined;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** Why this process is not the host. */
  #obstacle = '';
  #isClosed = false;

  constructor(options: HostNetworkOptions) {
    this.#options = options;
    this.requestClock = new TakeoverClock(options.clock, options.directory.held.anchored);
    this.failed = this.#failed.promise;
  }

  get isHost(): boolean {
    return this.#role.kind === 'host';
  }

  /** Hosts the store, unless another process has the lock. Calls that overlap share one attempt. */
  tryToHost(): Promise<void> {
    return (this.#attempt ??= this.#host().finally(() => (this.#attempt = undefined)));
  }

  listen(): Promise<never> {
    return Promise.reject(new Error('A client does not listen'));
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    if (this.#isClosed || this.failIfGone()) {
      return unusableLink(address, handler, 'the store has stopped');
    }
    if (this.#role.kind !== 'guest') return this.#role.member.dial(handler);
    const { socketPath, held } = this.#options.directory;
    this.#socket ??= loadWsNetwork({ security: { kind: 'plaintext' }, socketPath });
    const link = this.#socket.dial(address, protocol, {
      onOpen: () => {
        this.requestClock.resume('serving');
        handler.onOpen?.();
      },
      onFrame: (frame) => handler.onFrame(frame),
      onDrain: () => handler.onDrain?.(),
      onClose: ({ code, message }) => {
        if (link.isClosedHere !== true) this.#takeOver();
        handler.onClose({ code, message: `${held.show(message)} (${this.#obstacle})` });
      },
    });
    return link;
  }

  /** Why this process did not become the host at its last attempt. */
  get obstacle(): string {
    return this.#obstacle;
  }

  /** A new store at the same path has the same cluster id, so the client would not notice it. */
  failIfGone(): boolean {
    const { path, held } = this.#options.directory;
    const cause = held.loss();
    if (cause === undefined) return false;
    this.#failed.resolve(new Error(`${path} was deleted or replaced`, { cause }));
    return true;
  }

  /** Stops the member if it runs here, and only then lets another process take over. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#latest?.expectEnd();
    await Promise.allSettled([this.#attempt]);
    if (this.#role.kind !== 'host') return;
    try {
      await this.requestClock.pauseDuring(this.#role.member.stop());
    } catch (error) {
      // A missing file would hide the cause.
      if (this.#options.directory.held.loss() === undefined) throw error;
    }
  }

  async #host(): Promise<void> {
    const { held } = this.#options.directory;
    const holder = (await held.use(seenHolderOf)) ?? (await this.#startIfFirst());
    if (holder === undefined) return;
    this.#obstacle = `the directory is locked by ${holder}`;
    await this.requestClock.checkHolder();
  }

  /** Resolves with who is in the way, if anyone. */
  async #startIfFirst(): Promise<string | undefined> {
    const claim = await this.#options.directory.held.use(claimDirectory);
    if (claim === undefined) return 'a process that is starting';
    try {
      if (this.#isClosed) return undefined;
      const holder = await this.requestClock.pauseDuring(this.#start());
      if (holder === undefined) this.requestClock.resume('serving');
      return holder;
    } catch (error) {
      this.requestClock.resume('failed');
      throw error;
    } finally {
      await claim.release();
    }
  }

  async #start(): Promise<string | undefined> {
    const { directory, candidate, plan } = this.#options;
    const member = (this.#latest = candidate());
    try {
      const holder = await member.lock(directory.path, directory.held.id);
      if (holder !== undefined) return holder;
      this.#role = { kind: 'starting', member };
      const { failed } = await member.open(plan());
      this.#role = { kind: 'host', member };
      void failed.then((cause) => {
        if (!this.failIfGone()) this.#failed.resolve(cause);
      });
      return undefined;
    } finally {
      if (!this.isHost) {
        this.#role = { kind: 'guest' };
        await member.stop();
      }
    }
  }

  #takeOver(): void {
    const { clock, logger } = this.#options;
    if (this.#isClosed || this.isHost || this.#attempt !== undefined) return;
    if (this.failIfGone() || clock.monotonicMs() < this.#pausedUntilMs) return;
    // Not the end of this client: another process may succeed, such as one of a newer version.
    this.tryToHost().catch((cause: unknown) => {
      const error = describeWithCauses(cause);
      this.#obstacle = `this process failed to take over: ${error}`;
      this.#pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
      logger.error('failed to take over the store', { error });
    });
  }
}
