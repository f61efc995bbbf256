/** Runs the member in its worker thread, where the program's event loop cannot delay Raft. */
import type { MessagePort } from 'node:worker_threads';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import { RealClock } from '../../../../base/node/real-clock';
import type { Logger } from '../../../../base/ports/logger';
import type { FirstStartWait } from '../../../../store/replica';
import { closeMember } from '../../raft/directory-error';
import { failureOf, type Failure } from './failure';
import type { MemberPlan } from './plan';
import { startEmbedded, type EmbeddedReplica, type MemberIdentity } from './start-embedded';

/** The calls that the program makes, `open` first. */
export class MemberHost {
  readonly #logger: Logger;
  readonly #cancel = new AbortController();
  #wait = Promise.withResolvers<FirstStartWait | undefined>();
  #member: EmbeddedReplica | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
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
      return { failure: failureOf(error) };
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

  connect(port: MessagePort): void {
    this.#member?.network.connect(port);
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
    if (this.#member) await closeMember(this.#member, this.#logger, 'the store has closed');
  }
}
