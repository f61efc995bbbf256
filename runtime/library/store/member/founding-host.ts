/**
 * Runs a founder's first start in the member's thread. The program's own may be blocked, and under
 * Node's permission model it cannot sync.
 */
import type { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import type { Clock } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import type { FirstStartWait } from '../../../../store/replica';
import type * as Identify from './identify-member';
import { peerNetworkOf, type MemberPlan } from './plan';

/** One first start, which the program can follow and end. */
export class FoundingHost {
  readonly #cancel = new AbortController();
  #wait = Promise.withResolvers<FirstStartWait>();

  /** Returns the directory in which the member must start. The caller closes it. */
  found(plan: MemberPlan, clock: Clock, logger: Logger): Promise<HeldDirectory> {
    const { identifyMember } = require('./identify-member') as typeof Identify;
    const onWait = (wait: FirstStartWait): void => {
      this.#wait.resolve(wait);
      this.#wait = Promise.withResolvers();
    };
    const { random } = systemRandom();
    return identifyMember(
      { ...plan, intent: 'found', mayFound: true, signal: this.#cancel.signal },
      { network: peerNetworkOf(plan.network, { logger }), clock, random, logger, onWait },
    );
  }

  nextWait(): Promise<FirstStartWait> {
    return this.#wait.promise;
  }

  cancel(): void {
    this.#cancel.abort();
  }
}
