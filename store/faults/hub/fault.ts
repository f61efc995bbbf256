/** An installed fault of the store. */
import { InstalledFault } from '../../../base/faults/installed-fault';
import type { Rule } from '../../../base/faults/schedule';
import type { StoreFaultSpec, StoreRequestSubject } from '../contract';
import type { LoggedRequest } from './request-log';
import type { Matcher } from './spec';

/** When a fault applies: as a request arrives, after its write, or to an open watch. */
export type Stage = 'arrival' | 'commit' | 'watch';

/** The state of one fault. */
export class Fault extends InstalledFault<StoreFaultSpec, StoreFaultSpec, StoreRequestSubject> {
  readonly matcher: Matcher;
  readonly rule: Rule<StoreFaultSpec>;
  readonly stage: Stage;

  constructor(id: string, spec: StoreFaultSpec, matcher: Matcher) {
    super(id, spec, [spec]);
    this.matcher = matcher;
    this.rule = this.rules[0] as Rule<StoreFaultSpec>;
    if (spec.action.startsWith('commit-then-')) this.stage = 'commit';
    else this.stage = spec.action.startsWith('watch-') ? 'watch' : 'arrival';
  }

  /** Counts the request if it matches at this stage, and returns whether the fault fires on it. */
  firesOn(request: LoggedRequest, stage: Stage): boolean {
    if (stage !== this.stage || !this.matcher.matches(request.subject)) return false;
    if (!this.fires(this.rule)) return false;
    request.faults.push(this.id);
    return true;
  }
}
