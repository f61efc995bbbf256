/** Runs the member in its helper, where the program's event loop cannot delay Raft. */
import { systemRandom } from '../../../../base/node/crypto/real-random';
import { lockDirectory, UNKNOWN_HOLDER } from '../../../../base/node/disk/directory-lock';
import { HeldDirectory } from '../../../../base/node/disk/held-directory';
import type { LocalLink } from '../../../../base/node/network/local-link';
import { RealClock } from '../../../../base/node/real-clock';
import type { Logger } from '../../../../base/ports/logger';
import type { FirstStartWait } from '../../../../store/replica';
import { closeMember } from '../../raft/directory-error';
import { failureOf, type Failure } from './failure';
import type { MemberPlan } from './plan';
import { startEmbedded, type EmbeddedReplica, type MemberIdentity } from './start-embedded';

/** The calls that the program makes. */
export class MemberHost {
  readonly #logger: Logger;
  readonly #cancel = new AbortController();
  #wait = Promise.withResolvers<FirstStartWait | undefined>();
  #member: EmbeddedReplica | undefined;
  readonly #opened: PromiseWithResolvers<void> = Promise.withResolvers();
  #unlock: (() => Promise<void>) | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Locks a shared directory, or resolves with its holder. A lock of the program would end while
   * this process still writes.
   */
  async lock(
    directory: string,
    directoryId: string,
  ): Promise<string | undefined | { readonly failure: Failure }> {
    try {
      // It stays open until this helper ends, for the path of the lock's file.
      const lock = await HeldDirectory.hold(directory, directoryId).use(lockDirectory);
      if ('heldBy' in lock) return lock.heldBy ?? UNKNOWN_HOLDER;
      this.#unlock = () => lock.release();
      return undefined;
    } catch (error) {
      return { failure: failureOf(error) };
    }
  }

  /** Resolves once the member listens. After a failure it holds nothing. */
  async open(plan: MemberPlan): Promise<MemberIdentity | { readonly failure: Failure }> {
    const context = { clock: new RealClock(), random: systemRandom().random, logger: this.#logger };
    const onWait = (wait: FirstStartWait | undefined): void => {
      this.#wait.resolve(wait);
      if (wait !== undefined) this.#wait = Promise.withResolvers();
    };
    try {
      this.#member = await startEmbedded(plan, context, { signal: this.#cancel.signal, onWait });
      return this.#member.identity;
    } catch (error) {
      await this.#unlock?.();
      return { failure: failureOf(error) };
    } finally {
      this.#opened.resolve();
    }
  }

  /** Resolves when a round of the first start has ended in a wait, or else with its end. */
  nextWait(): Promise<FirstStartWait | undefined> {
    return this.#wait.promise;
  }

  /** Fails `open`, if that waits for peers in a first start or a rebuild. */
  cancelOpen(): void {
    this.#cancel.abort();
  }

  /** Takes a link of the program. It waits for `open`, which saves the client's backoff. */
  accept(link: LocalLink): void {
    void this.#opened.promise.then(() => link.offer((it) => this.#member?.network.acceptOwn(it)));
  }

  /** Resolves when the member has stopped. After a failure, nothing may be synced again (R61). */
  async ended(): Promise<Failure | undefined> {
    try {
      await this.#member?.ended;
      return undefined;
    } catch (error) {
      return failureOf(this.#member?.explain(error));
    }
  }

  async close(): Promise<void> {
    try {
      if (this.#member) await closeMember(this.#member, this.#logger, 'the store has closed');
    } finally {
      await this.#unlock?.();
    }
  }
}
