/** A violated invariant, as a check that runs beside a fault reports it. */
import type { Invariant } from './invariants';

/** Ends the fault during which it was found. */
export class Violation extends Error {
  readonly rule: Invariant;

  constructor(rule: Invariant, what: string) {
    super(what);
    this.rule = rule;
  }
}
