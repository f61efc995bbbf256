/** Watches that choose their own position, added to a legal history: right ones and wrong ones. */
import type { Invariant } from '../../fault-injection/check/invariants';
import {
  TIMELINE,
  type EventRecord,
  type HistoryRecord,
  type OpeningRecord,
  type WriteRecord,
} from '../../fault-injection/history/record';

const KEY = '/load/opened/a';
const CLIENT = 'opened-1';
/** After the history's last revision, the key is created, deleted, created and replaced. */
const VALUES = ['first', '', 'second', 'third'] as const;

/** What a watch delivered: indexes of {@link VALUES}, or a bookmark of one. */
type Delivered = readonly (number | { readonly bookmark: number } | { readonly initial: number })[];

/** Adds the writes, and a watch that opens between the first and the second of them. */
export function withOpening(
  history: readonly HistoryRecord[],
  initial: OpeningRecord['initial'],
  delivered: Delivered,
  freshness: OpeningRecord['freshness'] = 'linearizable',
): readonly HistoryRecord[] {
  const last = history.findLast((each): each is EventRecord => each.kind === 'event');
  if (last === undefined) throw new Error('Cannot find an event');
  const revisionOf = (index: number): number => last.revision + 1 + index;
  const timeOf = (index: number): number => last.atMs + 1_000 + 10 * index;
  const eventOf = (index: number, client: string): EventRecord => ({
    kind: 'event',
    client,
    atMs: timeOf(index) + 1,
    key: KEY,
    version: 0,
    previous: null,
    type: (['added', 'deleted', 'added', 'modified'] as const)[index] ?? 'added',
    revision: revisionOf(index),
    value: VALUES[index] ?? '',
  });
  const writes = VALUES.flatMap((value, index): HistoryRecord[] => {
    const call = { client: 'writer', startMs: timeOf(index), endMs: timeOf(index) + 2, error: '' };
    const changes: WriteRecord['changes'] = [[KEY, value, index % 2 ? revisionOf(index - 1) : 0]];
    const result = { outcome: 'done', revision: revisionOf(index) } as const;
    return [eventOf(index, TIMELINE), { kind: 'write', ...call, changes, ...result }];
  });
  const events = delivered.map((each): OpeningRecord['events'][number] => {
    if (typeof each === 'number') return eventOf(each, CLIENT);
    if ('initial' in each) return { ...eventOf(each.initial, CLIENT), type: 'added' };
    return { kind: 'progress', client: CLIENT, atMs: 0, revision: revisionOf(each.bookmark) };
  });
  const times = { startMs: timeOf(0) + 4, openedMs: timeOf(0) + 6, atMs: timeOf(4) };
  const watch = { client: CLIENT, ...times, range: KEY, label: '', freshness, initial, events };
  // The final reads would lack the key, and the other watches do not select it.
  const earlier = history.filter((each) => !('freshness' in each && each.freshness === 'final'));
  return [...earlier, ...writes, { kind: 'opening', ...watch }];
}

const MISSED = 'an open watch delivers every later write';
const STALE = 'a read is as fresh as requested';
const INCOMPLETE = 'a watch is complete, in order, each event once';

const WRONG: readonly (readonly [string, Invariant, OpeningRecord['initial'], Delivered])[] = [
  ['misses a deletion', MISSED, 'unmarked', [2, 3]],
  ['shows later writes only as its initial state', MISSED, 'unmarked', [{ initial: 3 }]],
  ['ends its initial events after a later write', MISSED, 'marked', [{ bookmark: 1 }, 2, 3]],
  ['begins late without initial events', MISSED, 'none', [3]],
  ['begins before an acknowledged write', STALE, 'marked', [{ bookmark: -1 }, 0, 1, 2, 3]],
  ['repeats an acknowledged write', STALE, 'none', [0, 1, 2, 3]],
  ['lacks an initial event', 'a read matches its revision', 'unmarked', [1, 2, 3]],
  ['lacks the end of its initial events', INCOMPLETE, 'marked', [0, 1, 2, 3]],
  ['skips an event', INCOMPLETE, 'unmarked', [0, 1, 3]],
];

/** Breaches of K6, and of reads that name a resourceVersion. */
export const OPENING_BREACHES: readonly {
  readonly name: string;
  readonly rule: Invariant;
  readonly plant: (history: readonly HistoryRecord[]) => readonly HistoryRecord[];
}[] = [
  ...WRONG.map(([name, rule, initial, delivered]) => ({
    name: `a new watch ${name}`,
    rule,
    plant: (history: readonly HistoryRecord[]) => withOpening(history, initial, delivered),
  })),
  {
    name: 'a read is older than its resourceVersion',
    rule: STALE,
    plant: (history) =>
      history.map((each) =>
        each.kind === 'read' && each.freshness === 'session'
          ? { ...each, freshness: each.revision + 1 }
          : each,
      ),
  },
];
