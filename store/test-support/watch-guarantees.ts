/**
 * Checkers for the watch guarantees (S32). They compare what a reader received with the results
 * that a single writer got, and share no code with the implementation.
 */
import { fromUtf8 } from '../../base/encoding/bytes';
import type { WatchBatch, WatchEvent, WatchFilter } from '../kv';

/** A change as the writer knows it. */
export interface TrueEvent {
  readonly revision: number;
  readonly kind: 'put' | 'delete';
  readonly key: string;
  readonly value: string;
  /** Undefined if the change created the key. */
  readonly before: { readonly revision: number; readonly value: string } | undefined;
}

/** What a reader requested and received. */
export interface Reading {
  readonly name: string;
  readonly prefix: string;
  readonly filter: WatchFilter;
  /** One part per watch: the reader starts another each time it resumes. */
  readonly parts: { readonly startRevision: number; readonly batches: WatchBatch[] }[];
}

/** All changes of one writer, in their order. */
export class TrueHistory {
  readonly events: TrueEvent[] = [];
  readonly live = new Map<string, { readonly revision: number; readonly value: string }>();

  /** Records changes acknowledged at `revision`. An undefined value is a deletion. */
  wrote(revision: number, changes: ReadonlyMap<string, string | undefined>): void {
    for (const [key, value] of changes) {
      const before = this.live.get(key);
      const kind = value === undefined ? 'delete' : 'put';
      this.events.push({ revision, kind, key, value: value ?? '', before });
      if (value === undefined) this.live.delete(key);
      else this.live.set(key, { revision, value });
    }
  }

  /** What `reading` should have got from `startRevision` on. */
  wanted({ prefix, filter }: Reading, startRevision = 0): TrueEvent[] {
    return this.events.filter(
      ({ revision, kind, key }) =>
        revision >= startRevision &&
        key.startsWith(prefix) &&
        (kind === 'put' ? filter.noPuts : filter.noDeletes) !== true,
    );
  }
}

type Judge = (reading: Reading, history: TrueHistory) => string[];

const eventsOf = (batch: WatchBatch): readonly WatchEvent[] =>
  batch.kind === 'events' ? batch.events : [];
const batchesOf = ({ parts }: Reading): WatchBatch[] => parts.flatMap(({ batches }) => batches);
const received = (reading: Reading): WatchEvent[] => batchesOf(reading).flatMap(eventsOf);
const nameOf = ({ keyValue }: WatchEvent): string =>
  `${keyValue.modRevision} ${fromUtf8(keyValue.key)}`;
const trueName = ({ revision, key }: TrueEvent): string => `${revision} ${key}`;

/** Pairs each event with the writer's record. `Filter` reports events that have none. */
function withTruth(reading: Reading, history: TrueHistory): [WatchEvent, TrueEvent][] {
  const truth = new Map(history.events.map((event) => [trueName(event), event]));
  return received(reading).flatMap((event): [WatchEvent, TrueEvent][] => {
    const found = truth.get(nameOf(event));
    return found === undefined ? [] : [[event, found]];
  });
}

/** Each guarantee's statement, and a checker that returns its violations. */
export const WATCH_GUARANTEES: Readonly<Record<string, readonly [says: string, judge: Judge]>> = {
  Ordered: [
    'events come in the order of their revisions',
    (reading) => {
      const revisions = received(reading).map(({ keyValue }) => keyValue.modRevision);
      return revisions
        .filter((revision, at) => revision < (revisions[at - 1] ?? 0))
        .map((revision) => `${revision} after a later one`);
    },
  ],
  Unique: [
    'no event comes twice',
    (reading) => {
      const names = received(reading).map(nameOf);
      return names.filter((name, at) => names.indexOf(name) !== at);
    },
  ],
  Atomic: [
    'a revision is never split',
    (reading) => {
      const of = batchesOf(reading).map(
        (batch) => new Set(eventsOf(batch).map(({ keyValue }) => keyValue.modRevision)),
      );
      return of.flatMap((revisions, at) =>
        [...revisions].filter((each) => of[at + 1]?.has(each)).map((each) => `${each} in two`),
      );
    },
  ],
  Reliable: [
    'no event is left out',
    (reading, history) => {
      const names = new Set(received(reading).map(nameOf));
      return history
        .wanted(reading)
        .map(trueName)
        .filter((name) => !names.has(name));
    },
  ],
  Resumable: [
    'a watch from the last revision + 1 goes on without a gap',
    (reading, history) =>
      reading.parts.flatMap(({ startRevision, batches }) => {
        const [first] = batches.flatMap(eventsOf);
        const [wanted] = history.wanted(reading, startRevision);
        if (first === undefined || wanted === undefined || nameOf(first) === trueName(wanted)) {
          return [];
        }
        return [`from ${startRevision} on first ${nameOf(first)}, not ${trueName(wanted)}`];
      }),
  ],
  Bookmarkable: [
    'progress means that all up to its revision has come',
    (reading, history) => {
      const names = new Set<string>();
      return batchesOf(reading).flatMap((batch) => {
        for (const event of eventsOf(batch)) names.add(nameOf(event));
        if (batch.kind === 'events') return [];
        return history
          .wanted(reading)
          .filter((event) => event.revision <= batch.revision && !names.has(trueName(event)))
          .map((event) => `${trueName(event)} missing at progress ${batch.revision}`);
      });
    },
  ],
  PrevKV: [
    'every change but a creation has what was there before',
    (reading, history) =>
      withTruth(reading, history)
        .filter(([{ previous }, { before }]) => {
          if (reading.filter.noPrevious === true) return previous !== undefined;
          const value = previous === undefined ? undefined : fromUtf8(previous.value);
          return previous?.modRevision !== before?.revision || value !== before?.value;
        })
        .map(([event]) => nameOf(event)),
  ],
  IsCreate: [
    'a creation is told from a change',
    (reading, history) =>
      withTruth(reading, history)
        .filter(([{ kind, keyValue }, { before }]) => {
          const isCreate = keyValue.createRevision === keyValue.modRevision;
          return kind === 'put' && isCreate !== (before === undefined);
        })
        .map(([event]) => nameOf(event)),
  ],
  Filter: [
    'nothing comes that was not asked for',
    (reading, history) => {
      const wanted = new Map(history.wanted(reading).map((event) => [trueName(event), event]));
      return received(reading)
        .filter((event) => {
          const truth = wanted.get(nameOf(event));
          return truth?.kind !== event.kind || truth.value !== fromUtf8(event.keyValue.value);
        })
        .map(nameOf);
    },
  ],
};
