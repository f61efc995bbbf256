/**
 * One breach of each guarantee, planted into a legal history by a minimal change. A checker that
 * misses one of these would miss it in a real run too.
 */
import type { Invariant } from '../../fault-injection/check/invariants';
import { BANK, LISTS } from '../../fault-injection/history/places';
import {
  ANY,
  SILENCE,
  TIMELINE,
  type Change,
  type HistoryRecord,
  type LockRecord,
  type ReadRecord,
  type WriteRecord,
} from '../../fault-injection/history/record';
import { LEASE_BREACHES } from './planted-leases';
import { OPENING_BREACHES } from './planted-openings';

/** A change to a legal history, and the rule that it breaks. */
export interface Planted {
  readonly name: string;
  readonly rule: Invariant;
  readonly plant: (history: readonly HistoryRecord[]) => readonly HistoryRecord[];
}

type Kind = HistoryRecord['kind'];
type Of<K extends Kind> = Extract<HistoryRecord, { kind: K }>;

/** Replaces the first matching record in the second half of the history with `instead`. */
function swap<K extends Kind>(
  history: readonly HistoryRecord[],
  kind: K,
  isWanted: (record: Of<K>) => boolean,
  instead: (record: Of<K>) => readonly HistoryRecord[],
): readonly HistoryRecord[] {
  const middle = history.length >> 1;
  const at = history.findIndex((record, i) => {
    return i >= middle && record.kind === kind && isWanted(record as Of<K>);
  });
  if (at === -1) throw new Error(`Cannot plant a breach as the history has no such ${kind}`);
  return history.toSpliced(at, 1, ...instead(history[at] as Of<K>));
}

/** Changes a value everywhere it occurs, so that the history stays consistent otherwise. */
function rewrite(
  history: readonly HistoryRecord[],
  prefix: string,
  change: (value: string) => string,
): readonly HistoryRecord[] {
  const middle = history.length >> 1;
  const record = history.find(
    (each, i): each is Of<'event'> =>
      i > middle && each.kind === 'event' && each.key.startsWith(prefix) && each.version > 2,
  );
  if (record === undefined) throw new Error(`Cannot find a change below ${prefix}`);
  const text = JSON.stringify(history);
  const changed = text.replaceAll(JSON.stringify(record.value), () =>
    JSON.stringify(change(record.value)),
  );
  return JSON.parse(changed) as HistoryRecord[];
}

const isDone = ({ outcome }: WriteRecord): boolean => outcome === 'done';
const isRegister = ({ changes }: WriteRecord): boolean =>
  changes.length === 1 && changes[0]?.[0].startsWith('/load/registers/') === true;
const isPut = (record: WriteRecord): boolean => isRegister(record) && record.changes[0]?.[1] !== '';
const isTold = ({ freshness, revision, found, range }: ReadRecord): boolean =>
  freshness === 'linearizable' && revision > 0 && found.length > 0 && !range.endsWith('/');

/** Shifts a record by half a second, well past the requests around it. */
function later<T extends { startMs: number; endMs: number }>(record: T, ms = 500): T {
  return { ...record, startMs: record.startMs + ms, endMs: record.endMs + ms };
}

/** Inserts a record in time order. */
function insert(history: readonly HistoryRecord[], added: HistoryRecord): HistoryRecord[] {
  const endOf = (each: HistoryRecord): number => ('atMs' in each ? each.atMs : each.endMs);
  const at = history.findIndex((each) => endOf(each) > endOf(added));
  return history.toSpliced(at === -1 ? history.length : at, 0, added);
}

function repeatLater(
  history: readonly HistoryRecord[],
  isWanted: (record: ReadRecord) => boolean,
  change: Partial<ReadRecord> = {},
): readonly HistoryRecord[] {
  const record = history.find(
    (each, i): each is ReadRecord => i > 1_000 && each.kind === 'read' && isWanted(each),
  );
  if (record === undefined) throw new Error('Cannot find such a read');
  return insert(history, { ...later(record), ...change });
}

/** Changes an acknowledged single-key write. */
function changePut(
  change: (record: WriteRecord, only: Change) => readonly HistoryRecord[],
): Planted['plant'] {
  const isWanted = (record: WriteRecord): boolean => isDone(record) && isPut(record);
  return (history) =>
    swap(history, 'write', isWanted, (record) => change(record, record.changes[0] as Change));
}

/** Changes an event of one of the observers. */
function changeEvent(
  observer: string,
  change: (record: Of<'event'>) => readonly HistoryRecord[],
  type?: Of<'event'>['type'],
): Planted['plant'] {
  const isWanted = (record: Of<'event'>): boolean =>
    record.client === observer && (type === undefined || record.type === type);
  return (history) => swap(history, 'event', isWanted, change);
}

/** Changes what a client read. */
function changeRead(
  isWanted: (record: ReadRecord) => boolean,
  change: (record: ReadRecord) => Partial<ReadRecord>,
): Planted['plant'] {
  return (history) =>
    swap(history, 'read', isWanted, (record) => [{ ...record, ...change(record) }]);
}

/** Breaches in the responses to requests. */
const REQUESTS: readonly Planted[] = [
  {
    name: 'an answered write is lost',
    rule: 'acknowledged writes are never lost',
    plant: changePut((record) => [
      record,
      { ...record, changes: [['/load/registers/1', 'lost', ANY]] },
    ]),
  },
  {
    name: 'a write takes effect that nobody asked for a second time',
    rule: 'a request is applied at most once',
    plant: changePut(() => []),
  },
  {
    name: 'a refused write takes effect',
    rule: 'rejected writes are never applied',
    plant: changePut((record) => [
      { ...record, outcome: 'refused', revision: 0, error: 'STORE_OVERLOADED' },
    ]),
  },
  {
    name: 'a write takes effect, and its client is told of a conflict',
    rule: 'rejected writes are never applied',
    plant: changePut((record) => [{ ...record, outcome: 'conflict' }]),
  },
  {
    name: 'a conditional write takes effect without its condition',
    rule: 'preconditions are enforced',
    plant: changePut((record, [key, value, expected]) => [
      { ...record, changes: [[key, value, expected + 2]] },
    ]),
  },
  {
    name: 'a conflict with nothing',
    rule: 'no spurious conflicts',
    plant: (history) =>
      swap(
        history,
        'write',
        ({ outcome }) => outcome === 'conflict',
        (record) => {
          const [key, value, expected] = record.changes[0] as Change;
          return [{ ...record, changes: [[key, value, expected - 1]] }];
        },
      ),
  },
  {
    name: 'an unknown write takes effect before it began',
    rule: 'linearizable by revision',
    plant: (history) => {
      const record = history.find(
        (each, i): each is WriteRecord =>
          i > 1_000 && each.kind === 'write' && isDone(each) && isPut(each),
      );
      if (record === undefined) throw new Error('Cannot find such a write');
      const without = history.filter((each) => each !== record);
      return insert(without, { ...later(record), outcome: 'unknown', error: '504' });
    },
  },
  {
    name: 'a stale read',
    rule: 'linearizable by revision',
    plant: (history) => repeatLater(history, isTold),
  },
  {
    name: 'a stale read of an object without the revision of its list',
    rule: 'linearizable by revision',
    plant: (history) => repeatLater(history, isTold, { revision: 0, client: 'api-1' }),
  },
  {
    name: 'a read of a value that was not there',
    rule: 'a read matches its revision',
    plant: changeRead(isTold, ({ found }) => ({
      found: found.map(([key, , ...rest]) => [key, 'other', ...rest]),
    })),
  },
  {
    name: 'a list without one of its keys',
    rule: 'a read matches its revision',
    plant: changeRead(
      ({ range, found }) => range.endsWith('/') && found.length > 1,
      ({ found }) => ({ found: found.slice(1) }),
    ),
  },
  {
    name: 'a client reads an older state than before',
    rule: 'reads are monotonic per client',
    plant: (history) => repeatLater(history, ({ freshness }) => freshness === 'session'),
  },
  {
    name: 'the cache of an informer lacks an object at the end',
    rule: 'final states',
    plant: changeRead(
      ({ client }) => client === 'informer-1',
      ({ found }) => ({ found: found.slice(1) }),
    ),
  },
  {
    name: 'a member has another state at the end',
    rule: 'final states',
    plant: changeRead(
      ({ client }) => client === 'replica-1',
      ({ found }) => ({ found: found.slice(0, -1) }),
    ),
  },
  {
    name: 'an API server leaves a request without an answer',
    rule: 'API requests never hang',
    plant: changeRead(isTold, ({ startMs }) => ({
      endMs: startMs + 10_000,
      error: SILENCE,
      revision: 0,
      found: [],
    })),
  },
  {
    name: 'a healed member does not answer',
    rule: 'a healed majority responds',
    plant: changeRead(
      ({ client }) => client === 'replica-1',
      () => ({ found: [], error: 'STORE_TIMEOUT' }),
    ),
  },
];

const WATCH = 'a watch is complete, in order, each event once';

/** Breaches in what watches delivered. */
const WATCHES: readonly Planted[] = [
  {
    name: 'the watch of everything leaves out a revision',
    rule: 'a revision rises by one',
    plant: changeEvent(TIMELINE, () => []),
  },
  {
    name: 'a watch leaves out an event',
    rule: WATCH,
    plant: changeEvent('watch-1', () => []),
  },
  {
    name: 'a watch delivers an event twice',
    rule: WATCH,
    plant: changeEvent('watch-1', (record) => [record, record]),
  },
  {
    name: 'a watch tells a wrong previous value',
    rule: WATCH,
    plant: changeEvent('watch-1', (record) => [{ ...record, previous: 'other' }], 'modified'),
  },
  {
    name: 'a deletion comes with the revision of the object that is gone',
    rule: WATCH,
    plant: changeEvent(
      'labels-1',
      (record) => [{ ...record, revision: record.revision - 1 }],
      'deleted',
    ),
  },
  {
    name: 'an object that lost its label is not deleted',
    rule: WATCH,
    plant: changeEvent('labels-1', () => [], 'deleted'),
  },
  {
    name: 'a watch says that it is further than its events',
    rule: WATCH,
    plant: changeEvent('watch-1', (record) => {
      const { client, atMs, revision } = record;
      return [{ kind: 'progress', client, atMs, revision }, record];
    }),
  },
  {
    name: 'progress is below an event that came before it',
    rule: 'watch progress never goes backwards',
    plant: changeEvent('watch-1', (record) => {
      const { client, atMs, revision } = record;
      return [record, { kind: 'progress', client, atMs, revision: revision - 1 }];
    }),
  },
  {
    name: 'progress is below the start of a watch from a future revision',
    rule: 'watch progress never goes backwards',
    plant: changeEvent('watch-1', (record) => {
      const future = { client: 'future', atMs: record.atMs };
      const { revision } = record;
      const watch = { kind: 'watch', ...future, range: '', label: '' } as const;
      return [record, { ...watch, after: revision + 1 }, { kind: 'progress', ...future, revision }];
    }),
  },
  {
    name: 'a watch that goes on where it was leaves out an event',
    rule: WATCH,
    plant: changeEvent('watch-1', ({ client, atMs, revision }) => {
      const watch = { kind: 'watch', client, atMs, range: '/load/registers/' } as const;
      return [{ ...watch, label: '', after: revision - 1 }];
    }),
  },
];

/** Breaches of the guarantees of leases, locks, elections and transactions. */
const PURPOSES: readonly Planted[] = [
  {
    name: 'a lease ends early',
    rule: 'a lease never expires early',
    plant: (history) =>
      swap(
        history,
        'lease',
        ({ action }) => action === 'renew',
        (record) => [{ ...record, startMs: record.startMs + 100 }],
      ),
  },
  {
    name: 'two have the same lock',
    rule: 'linearizable without revisions',
    plant: (history) => {
      /** Per lock, the time from which it may be free, because a release had an unknown outcome. */
      const openSinceMs = new Map<string, number>();
      for (const each of history) {
        if (each.kind !== 'lock' || each.action !== 'free' || each.outcome !== 'unknown') continue;
        if (!openSinceMs.has(each.lock)) openSinceMs.set(each.lock, each.startMs);
      }
      const isTaken = ({ action, outcome, lock, endMs }: LockRecord): boolean =>
        action === 'take' && outcome === 'done' && endMs < (openSinceMs.get(lock) ?? Infinity);
      return swap(history, 'lock', isTaken, (record) => [
        record,
        { ...later(record, 0), client: 'other' },
      ]);
    },
  },
  {
    name: 'two lead at a time',
    rule: 'one client leads at a time',
    plant: (history) => {
      const lead = { kind: 'lead', election: 'controllers' } as const;
      const one = { ...lead, client: 'elector-1', startMs: 10, endMs: 500 };
      const other = { ...lead, client: 'elector-2', startMs: 450, endMs: 900 };
      return insert(insert(history, one), other);
    },
  },
  {
    name: 'a transfer makes money',
    rule: 'transactions are atomic',
    plant: (history) =>
      rewrite(history, BANK, (value) => `${Number.parseInt(value, 10) + 1}${value.slice(-6)} more`),
  },
  {
    name: 'a list forgets a word',
    rule: 'transactions are atomic',
    plant: (history) => rewrite(history, LISTS, (value) => value.replace(/^\S+ /, '')),
  },
];

/** Every planted breach that the self-check tries. */
export const PLANTED: readonly Planted[] = [
  ...REQUESTS,
  ...WATCHES,
  ...PURPOSES,
  ...LEASE_BREACHES,
  ...OPENING_BREACHES,
];
