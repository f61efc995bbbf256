/**
 * Says what of a salvaged state may differ from the member's, and follows that through the entries
 * that are replayed on it. Whatever it does not name is exact. Pure.
 */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { ROOT } from '../../store/auth';
import type { Command } from '../../store/command';
import { asRange } from '../../store/key-range';
import type { KeyRange, Operation, Txn } from '../../store/kv';
import { RangeSet } from './range-set';

/** Every key. */
export const ALL_KEYS: KeyRange = { start: EMPTY_BYTES, end: undefined };

/** Why keys are in doubt. */
export type Cause = 'unreadable' | 'replayed' | 'unlocated' | 'lostWrites';

/** The doubts about one state. */
export class Doubts {
  readonly keys: Readonly<Record<Cause, RangeSet>> = {
    unreadable: new RangeSet(),
    replayed: new RangeSet(),
    unlocated: new RangeSet(),
    lostWrites: new RangeSet(),
  };
  /** The keys of which only the value is lost. */
  readonly values = new RangeSet();
  /** Any lease may be lost, or may have ended. */
  leases = false;
  /** Any user or role may be lost or outdated. */
  users = false;
  /** Authentication may be on or off. */
  authSwitch = false;
  /** Any command may have been rejected, or applied before: sessions or alarms are in doubt. */
  commands = false;
  /** The first entry from which on revisions may differ from the member's. */
  shiftedFrom: number | undefined;
  /** The keys written since. Only their revisions are in doubt, which a comparison may need. */
  readonly #shifted = new RangeSet();

  get hasKeys(): boolean {
    return Object.values(this.keys).some(({ isEmpty }) => !isEmpty);
  }

  get isAuthInDoubt(): boolean {
    return this.users || this.authSwitch;
  }

  /** Nothing is known about the entries before the next one. */
  loseTrack(): void {
    this.leases = this.users = this.authSwitch = this.commands = true;
  }

  /**
   * Notes a command before it is applied. Returns the leases whose keys it may or may not have
   * deleted, which the caller must add to the `replayed` keys.
   */
  follow(command: Command, index: number, isAuthEnabled: boolean): readonly string[] {
    const { caller } = command;
    const areRightsUnsure = this.authSwitch || (this.users && isAuthEnabled);
    const isUnsure = this.commands || (caller !== undefined && areRightsUnsure);
    // A user may use a lease only with the right to write all its keys.
    const needsAllKeys = isAuthEnabled && caller !== undefined && caller.user !== ROOT;
    const isLeaseUseUnsure = needsAllKeys && this.hasKeys;
    switch (command.kind) {
      case 'put':
      case 'deleteRange':
      case 'txn': {
        const steps = [...stepsOf(command)];
        const needs = (step: Step): boolean => this.#needsLost(step, isLeaseUseUnsure);
        this.#write(steps, index, isUnsure || steps.some(needs));
        return [];
      }
      case 'leaseGrant':
        this.leases ||= isUnsure;
        return [];
      case 'leaseRevoke':
      case 'leaseExpire':
        // It makes a revision only if the lease has a key.
        if (isUnsure || this.hasKeys) this.shiftedFrom ??= index;
        if (!isUnsure && !isLeaseUseUnsure) return [];
        this.leases = true;
        return command.kind === 'leaseRevoke' ? [command.leaseId] : command.leaseIds;
      case 'auth':
        if (isUnsure || this.isAuthInDoubt) this.users = this.authSwitch = true;
        return [];
      case 'compact':
        if (isUnsure) this.shiftedFrom ??= index;
        return [];
      case 'alarm':
        this.commands ||= isUnsure;
        return [];
      default:
        return [];
    }
  }

  /** Whether the step's outcome, or the choice of a branch, depends on something in doubt. */
  #needsLost(step: Step, isLeaseUseUnsure: boolean): boolean {
    if ('target' in step) {
      const range = asRange(step.range);
      const isRevision = step.target === 'modRevision' || step.target === 'createRevision';
      if (step.target === 'value' && this.values.overlaps(range)) return true;
      return this.#has(range) || (isRevision && this.#shifted.overlaps(range));
    }
    if (step.kind === 'range') return step.revision !== 0 && this.shiftedFrom !== undefined;
    if (step.kind === 'deleteRange') return false;
    if (step.leaseId !== NO_ID && (this.leases || isLeaseUseUnsure)) return true;
    return (step.ignoreValue === true || step.ignoreLease === true) && this.#has(asRange(step));
  }

  #write(steps: readonly Step[], index: number, isUnsure: boolean): void {
    for (const step of steps) {
      if ('target' in step || step.kind === 'range') continue;
      const range = asRange(step.kind === 'put' ? step : step.range);
      // A delete makes a revision only if it finds a key.
      if (isUnsure || (step.kind === 'deleteRange' && this.#has(range))) this.shiftedFrom ??= index;
      if (isUnsure) this.keys.replayed.add(range);
      if (this.shiftedFrom !== undefined && step.kind === 'put') this.#shifted.add(range);
    }
  }

  #has(range: KeyRange): boolean {
    return Object.values(this.keys).some((keys) => keys.overlaps(range));
  }
}

type Step = Txn['compare'][number] | Exclude<Operation, { kind: 'txn' }>;

/** The comparisons and operations of all branches. */
export function* stepsOf(operation: Operation): Generator<Step> {
  if (operation.kind !== 'txn') {
    yield operation;
    return;
  }
  const { compare, success, failure } = operation.txn;
  yield* compare;
  for (const each of [...success, ...failure]) yield* stepsOf(each);
}
