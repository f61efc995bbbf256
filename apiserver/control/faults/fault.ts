/** An installed fault of the API. */
import type { FaultReport } from '../../../base/faults/handle';
import { InstalledFault } from '../../../base/faults/installed-fault';
import type { Rule as AnyRule } from '../../../base/faults/schedule';
import type { Matcher } from '../match';
import type { RequestSubject } from '../inspection/contract';
import { chaosRules } from './chaos';
import type { FaultSpec, RuleSpec } from './spec';

/** One action of a fault, with its counters. */
export type Rule = AnyRule<RuleSpec>;

/** A request that waits to be released. */
export interface HeldRequest extends RequestSubject {
  /** Unique within its fault. */
  readonly id: number;
}

/** A fault as the routes report it. */
export interface FaultStatus extends FaultReport<FaultSpec, HeldRequest> {
  /** How often each action fired. Only `chaos` has several. */
  readonly firedByAction: Readonly<Record<string, number>>;
}

export interface FaultOptions {
  readonly id: string;
  readonly spec: FaultSpec;
  readonly matcher: Matcher;
  /** For `stale-read`: the store's revision when the fault was added. */
  readonly revision: number;
}

/** The state of one fault. */
export class Fault extends InstalledFault<FaultSpec, RuleSpec, RequestSubject> {
  readonly matcher: Matcher;
  readonly revision: number;
  /** For `unreachable`: the monotonic time at which the outage ends. */
  outageEndMs = -Infinity;

  constructor({ id, spec, matcher, revision }: FaultOptions) {
    super(id, spec, spec.action === 'chaos' ? chaosRules(spec) : [spec]);
    this.matcher = matcher;
    this.revision = revision;
  }

  override remove(): void {
    this.outageEndMs = -Infinity;
    super.remove();
  }

  override status(): FaultStatus {
    const firedByAction: Record<string, number> = {};
    for (const { spec, fired } of this.rules) {
      firedByAction[spec.action] = (firedByAction[spec.action] ?? 0) + fired;
    }
    const { held, ...counts } = super.status();
    return { ...counts, firedByAction, held };
  }
}
