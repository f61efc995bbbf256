/**
 * The outcomes of a member's commands: for which of them `apply` threw. Members with the same
 * outcomes have the same state, if `apply` is otherwise deterministic.
 */
import { isRecord } from '../../base/arguments/check-fields';
import { firstWhere } from '../../base/collections/binary-search';

/** What a member knows of its own outcomes. It is saved with each snapshot. */
export interface Outcomes {
  /** Outcomes up to this index are unknown: they are too old, or the snapshot had none. */
  readonly since: number;
  /** The later indexes at which `apply` threw, ascending. */
  readonly throws: readonly number[];
}

/** What one member tells another. `throws` covers only the indexes in (from, upTo]. */
export interface OutcomeReport extends Outcomes {
  readonly kind: 'outcomes';
  /** Changes when the sender's state is replaced, which voids its earlier reports. */
  readonly epoch: string;
  readonly from: number;
  readonly upTo: number;
  /** The sender has compared the receiver's outcomes up to here, and needs only later ones. */
  readonly matched: number;
  /** A majority has reported the sender's outcomes to it, up to here. */
  readonly agreed: number;
  readonly wantsReply: boolean;
}

/** Validates a report from a peer (R93). */
export function isOutcomeReport(value: unknown): value is OutcomeReport {
  if (!isRecord(value) || value['kind'] !== 'outcomes') return false;
  const { since, from, upTo, matched, agreed, throws } = value;
  return (
    Array.isArray(throws) &&
    throws.every(Number.isSafeInteger) &&
    [since, from, upTo, matched, agreed].every(Number.isSafeInteger)
  );
}

/** The position in `throws` of the first index above `index`. */
export function positionAfter(throws: readonly number[], index: number): number {
  return firstWhere(0, throws.length, (at) => (throws[at] as number) > index);
}

/** The lowest index above `after` that is in only one of the lists; Infinity if there is none. */
export function firstDifference(x: readonly number[], y: readonly number[], after: number): number {
  for (let i = positionAfter(x, after), j = positionAfter(y, after); ; i++, j++) {
    const left = x[i] ?? Infinity;
    const right = y[j] ?? Infinity;
    if (left !== right || left === Infinity) return Math.min(left, right);
  }
}

/** A copy that keeps at most the last `count` throws. */
export function lastOutcomes({ since, throws }: Outcomes, count: number): Outcomes {
  return { since: throws.at(-count - 1) ?? since, throws: throws.slice(-count) };
}
