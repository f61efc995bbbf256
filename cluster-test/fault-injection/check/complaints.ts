/** Collects invariant violations. The first ends the run; later ones may help to diagnose it. */
import { INVARIANTS, type Invariant } from './invariants';

/** A position in a run: event number and virtual time. */
export interface Moment {
  readonly event: number;
  readonly atMs: number;
}

/** A violated invariant, and when it was detected. */
export interface Violation extends Moment {
  readonly invariant: Invariant;
  /** The invariant's group number in `invariants.ts`. */
  readonly number: number;
  readonly details: unknown;
}

const KEPT = 20;

/** Violations in the order in which they were seen. */
export class Complaints {
  readonly violations: Violation[] = [];
  readonly #now: () => Moment;

  constructor(now: () => Moment = () => ({ event: 0, atMs: 0 })) {
    this.#now = now;
  }

  /** The violations, formatted one per line. */
  get found(): readonly string[] {
    return this.violations.map(
      ({ invariant, number, event, details }) =>
        `${invariant} (${number}, event ${event}): ${JSON.stringify(details)}`,
    );
  }

  get isEmpty(): boolean {
    return this.violations.length === 0;
  }

  /** Records a violation of `invariant`, unless `KEPT` are already recorded. */
  add(invariant: Invariant, details: unknown): void {
    if (this.violations.length >= KEPT) return;
    const number = INVARIANTS[invariant];
    this.violations.push({ invariant, number, details, ...this.#now() });
  }
}

/** FNV-1a over any nesting of plain objects, arrays, bytes, strings and numbers. */
export function digestOf(value: unknown, basis = 0x811c_9dc5): number {
  let hash = basis;
  if (value instanceof Uint8Array) {
    for (const byte of value) hash = Math.imul(hash ^ byte, 0x0100_0193);
    return Math.imul(hash ^ value.length, 0x0100_0193);
  }
  if (typeof value === 'object' && value !== null) {
    for (const [name, each] of Object.entries(value)) hash = digestOf(each, digestOf(name, hash));
    return hash;
  }
  const text = String(value);
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x0100_0193);
  return Math.imul(hash ^ 0xff, 0x0100_0193);
}
