/**
 * Checks linearizability without revisions, one lock at a time (Wing, Gong 1993; Lowe 2017). It
 * walks the calls in time order and keeps every possible state. A call may take effect at any time
 * between its start and its end; one with an unknown outcome may also take effect later, or never.
 * The breach is the first response that no state allows.
 */
import type { LockRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Limit on concurrent calls, including those with an unknown outcome. Each takes one bit. */
const OPEN_MAX = 30;

interface Possibility {
  readonly holder: string;
  /** Bit set of the in-flight calls that have taken effect. */
  readonly done: number;
}

/** Checks all lock calls of a run, lock by lock. */
export function checkLocks(records: readonly LockRecord[], breaches: Breaches): void {
  const locks = new Map<string, LockRecord[]>();
  for (const record of records) {
    if (record.outcome === 'refused') continue;
    locks.getOrInsert(record.lock, []).push(record);
  }
  for (const calls of locks.values()) {
    const wrong = firstImpossible(calls);
    if (wrong === undefined) continue;
    const what = wrong.action === 'look' ? `held by "${wrong.holder}"` : wrong.outcome;
    breaches.add(
      'linearizable without revisions',
      `No order of the calls on ${wrong.lock} explains the response to ${wrong.client}, which ` +
        `wanted to ${wrong.action} it: ${what}`,
      calls.filter((call) => bearsOn(call, wrong, calls)),
    );
  }
}

/** The first call whose response no linearization explains. */
function firstImpossible(calls: readonly LockRecord[]): LockRecord | undefined {
  const moments = calls.flatMap((call) => [
    { atMs: call.startMs, call, isEnd: false },
    ...(call.outcome === 'unknown' ? [] : [{ atMs: call.endMs, call, isEnd: true }]),
  ]);
  moments.sort((a, b) => a.atMs - b.atMs || Number(a.isEnd) - Number(b.isEnd));
  const open: (LockRecord | undefined)[] = [];
  let possible: readonly Possibility[] = [{ holder: '', done: 0 }];
  for (const { call, isEnd } of moments) {
    if (!isEnd) {
      const free = open.indexOf(undefined);
      const place = free === -1 ? open.length : free;
      if (place >= OPEN_MAX) return call;
      open[place] = call;
      continue;
    }
    const place = open.indexOf(call);
    possible = afterEnd(possible, open, place);
    open[place] = undefined;
    if (possible.length === 0) return call;
  }
  return undefined;
}

/** The possible states once the call at `place` has returned, and so has taken effect. */
function afterEnd(
  possible: readonly Possibility[],
  open: readonly (LockRecord | undefined)[],
  place: number,
): readonly Possibility[] {
  const found = new Map<string, Possibility>();
  const seen = new Set<string>();
  const left = [...possible];
  for (let state = left.pop(); state !== undefined; state = left.pop()) {
    const { holder, done } = state;
    const id = `${done} ${holder}`;
    if (seen.has(id)) continue;
    seen.add(id);
    if ((done & (1 << place)) !== 0) {
      const rest = done & ~(1 << place);
      found.set(`${rest} ${holder}`, { holder, done: rest });
      continue;
    }
    open.forEach((call, i) => {
      if (call === undefined || (done & (1 << i)) !== 0) return;
      const next = holderAfter(call, holder);
      if (next !== undefined) left.push({ holder: next, done: done | (1 << i) });
    });
  }
  return [...found.values()];
}

/** The holder after `call` takes effect; undefined if its response is impossible in this state. */
function holderAfter(call: LockRecord, holder: string): string | undefined {
  const { action, outcome } = call;
  if (action === 'look') return call.holder === holder ? holder : undefined;
  const isPossible = action === 'take' ? holder === '' : holder !== '';
  if (outcome === 'conflict') return isPossible ? undefined : holder;
  if (!isPossible) return undefined;
  return action === 'take' ? call.client : '';
}

/** Whether a call is evidence for the breach: it overlaps it, or is the last change before it. */
function bearsOn(call: LockRecord, wrong: LockRecord, calls: readonly LockRecord[]): boolean {
  if (call === wrong) return true;
  if (call.startMs > wrong.endMs || call.action === 'look') return false;
  if (call.outcome === 'unknown' || call.endMs >= wrong.startMs) return true;
  const changes = calls.filter(({ action, outcome, endMs }) => {
    return action !== 'look' && outcome === 'done' && endMs < wrong.startMs;
  });
  return call === changes.at(-1);
}
