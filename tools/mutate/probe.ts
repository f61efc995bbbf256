/**
 * What instrumented code calls. `KEELSON_MUTANT` switches one mutation on. Whether on or off, a
 * mutation is logged with each top-level test in which it makes a difference: no other test can
 * find it.
 */
import { appendFileSync, openSync } from 'node:fs';
import type { Test } from 'tap';

/** A line of the log. The name is empty outside a test, and in another thread or process. */
export type Hit = readonly [id: number, test: string];

const ACTIVE = Number(process.env['KEELSON_MUTANT'] ?? NaN);
const LOG_PATH = process.env['KEELSON_MUTANT_LOG'];
/** Opened now, since a test may take all descriptors. */
const LOG = LOG_PATH === undefined ? undefined : openSync(LOG_PATH, 'a');
const TAP = require.resolve('tap');
const lastLogged = new Map<number, string>();
let root: Test | undefined;

function runningTest(): string {
  // Loading tap here would make a server or a worker thread print test results.
  root ??= (require.cache[TAP]?.exports as { readonly t?: Test } | undefined)?.t;
  // A test that has just ended is still listed while the next one starts.
  return [...(root?.activeSubtests ?? [])].at(-1)?.name ?? '';
}

/** Logs that the mutation makes a difference now, and returns whether it is on. */
function hit(id: number): boolean {
  if (LOG !== undefined && (id === ACTIVE || Number.isNaN(ACTIVE))) {
    const test = runningTest();
    if (lastLogged.get(id) !== test) appendFileSync(LOG, `${JSON.stringify([id, test])}\n`);
    lastLogged.set(id, test);
  }
  return id === ACTIVE;
}

/** Whether to leave out a call. */
export function drop(id: number): boolean {
  return hit(id);
}

/** The value of a condition. */
export function force(id: number, forced: boolean, value: unknown): unknown {
  return Boolean(value) !== forced && hit(id) ? forced : value;
}

/** The value of an ordering whose mutation has the operator `mutated`. */
export function compare(id: number, mutated: string, left: number, right: number): boolean {
  if (left <= right && left >= right) return hit(id) === mutated.endsWith('=');
  return mutated.startsWith('<') ? left < right : left > right;
}
