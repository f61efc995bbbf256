/**
 * The network of a shared store's client: every address leads to the host. When a link fails, this
 * process tries to take the directory's lock, and hosts the store if it gets it. The client does
 * the rest, as for a replica that restarts: it dials again, repeats its writes and resumes its
 * watches.
 *
 *   guest --got the lock--> starting --> host (until it closes, or its store fails)
 *     ^--------failed----------'
 *
 * The lock is taken in the program's thread, so that only the winner starts a member's thread.
 */
import type { MessagePort } from 'node:worker_threads';
import { loadWsNetwork } from '../../../../base/node/network/load-ws-network';
import { lockDirectory, UNKNOWN_HOLDER } from '../../../../base/node/disk/directory-lock';
import { dialPort } from '../../../../base/node/network/port-link';
import { unusableLink } from '../../../../base/node/network/unusable-link';
import type { Clock } from '../../../../base/ports/clock';
import type { DirectoryLock } from '../../../../base/ports/disk';
import type { Logger } from '../../../../base/ports/logger';
import type { Link, LinkHandler, Network, Protocol } from '../../../../base/ports/network';
import { describeWithCauses } from '../../../../base/thrown';
import type { MemberThread } from '../member/member-thread';
import type { SharedDirectory } from './shared-directory';
import { TakeoverClock } from './takeover-clock';

/** After a failed start, the other processes have this long to take the lock. */
const PAUSE_MS = 2_000;

export interface HostNetworkOptions {
  readonly directory: SharedDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Starts the member. It is called with the lock held. */
  readonly start: () => Promise<MemberThread>;
}

type Role =
  | { readonly kind: 'guest' | 'starting' }
  | { readonly kind: 'host'; readonly thread: MemberThread; readonly lock: DirectoryLock };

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
    if (this.#role.kind !== 'guest') return dialPort((port) => void this.#connect(port), handler);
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
    await Promise.allSettled([this.#attempt]);
    if (this.#role.kind !== 'host') return;
    const { thread, lock } = this.#role;
    try {
      await this.requestClock.pauseDuring(thread.stop());
    } catch (error) {
      // A missing file would hide the cause.
      if (this.#options.directory.held.loss() === undefined) throw error;
    } finally {
      await lock.release();
    }
  }

  async #host(): Promise<void> {
    const { directory, start } = this.#options;
    const lock = await directory.held.use(lockDirectory);
    if ('heldBy' in lock) {
      this.#obstacle = `the directory is locked by ${lock.heldBy ?? UNKNOWN_HOLDER}`;
      return this.requestClock.checkHolder();
    }
    if (this.#isClosed) return lock.release();
    this.#role = { kind: 'starting' };
    try {
      const thread = await this.requestClock.pauseDuring(start());
      this.requestClock.resume('serving');
      this.#role = { kind: 'host', thread, lock };
      void thread.failed.then((cause) => {
        if (!this.failIfGone()) this.#failed.resolve(cause);
      });
    } catch (error) {
      this.#role = { kind: 'guest' };
      this.requestClock.resume('failed');
      await lock.release();
      throw error;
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

  /** A link waits for a member that is starting, which saves the client's backoff. */
  async #connect(port: MessagePort): Promise<void> {
    await Promise.allSettled([this.#attempt]);
    if (this.#role.kind === 'host') this.#role.thread.connect(port);
    else port.close();
  }
}
