/**
 * Turns records of the revision log into events. Their values come from the current column or the
 * history. Every event except a creation has its previous value, because versions superseded at or
 * above the compact revision are kept (S31).
 */
import type { KvEngine } from '../../engine';
import type { KeyValue, WatchEvent } from '../../kv';
import {
  corrupt,
  currentKey,
  decodeCurrent,
  decodeHistory,
  historyKey,
  tombstone,
  type RevisionLogRecord,
} from '../../mvcc';
import type { PartRequest } from '../../watch';
import type { ReadView } from './read-view';

/** Values that are fetched together: few at first, and more as long as they are small. */
const GROUP = { recordsMin: 4, recordsMax: 32, bytes: 1024 * 1024 } as const;

/** Fetches the values of consecutive groups of records from one view. */
export class EventValues {
  /** How many records the next call should have. */
  groupSize: number = GROUP.recordsMin;
  readonly #engine: KvEngine;
  readonly #view: ReadView;

  constructor(engine: KvEngine, view: ReadView) {
    this.#engine = engine;
    this.#view = view;
  }

  /** The event of each record; undefined where it is not needed. */
  async neededEvents(
    records: readonly RevisionLogRecord[],
    needs: PartRequest['needs'],
  ): Promise<(WatchEvent | undefined)[]> {
    const needOf = new Map(records.map((record) => [record, needs(record.type, record.key)]));
    const needed = records.filter((record) => needOf.get(record) !== 'nothing');
    const events = await this.#eventsOf(needed, (record) => needOf.get(record) === 'previous');
    let at = 0;
    return records.map((record) => (record === needed[at] ? events[at++] : undefined));
  }

  async #eventsOf(
    records: readonly RevisionLogRecord[],
    needsPrevious: (record: RevisionLogRecord) => boolean,
  ): Promise<WatchEvent[]> {
    const previous = await this.#fromHistory(
      records.map((record) =>
        record.previousMain === 0 || !needsPrevious(record)
          ? undefined
          : historyKey(record.key, record.previousMain, record.previousSub),
      ),
    );
    const present = await this.#present(records);
    const events = records.map(({ type, key, main }, at) => ({
      kind: type,
      keyValue: present[at] ?? tombstone(key, main),
      previous: previous[at],
    }));
    const isSmall = events.reduce((sum, event) => sum + eventSize(event), 0) < GROUP.bytes;
    this.groupSize = isSmall ? Math.min(2 * this.groupSize, GROUP.recordsMax) : GROUP.recordsMin;
    return events;
  }

  /** For each put, the version that it wrote. */
  async #present(records: readonly RevisionLogRecord[]): Promise<(KeyValue | undefined)[]> {
    const { sweeps } = this.#view;
    const values = await this.#getMany(
      records.map(({ type, key, main }) =>
        type === 'put' ? sweeps.asOf(main).locate(key) : undefined,
      ),
    );
    const found = records.map(({ key, main, sub }, at) => {
      const value = values[at];
      const current = value && decodeCurrent(this.#engine.location, currentKey(key), value);
      const isSame = current?.keyValue.modRevision === main && current.modSub === sub;
      return isSame ? current.keyValue : undefined;
    });
    const superseded = await this.#fromHistory(
      records.map(({ type, key, main, sub }, at) =>
        type === 'put' && found[at] === undefined ? historyKey(key, main, sub) : undefined,
      ),
    );
    return found.map((keyValue, at) => keyValue ?? superseded[at]);
  }

  async #fromHistory(
    wanted: readonly (Uint8Array | undefined)[],
  ): Promise<(KeyValue | undefined)[]> {
    const { location } = this.#engine;
    const values = await this.#getMany(wanted);
    return wanted.map((key, at) => {
      if (key === undefined) return undefined;
      const value = values[at];
      if (value === undefined) throw corrupt(location, 'a key version is missing from the history');
      return decodeHistory(location, key, value).keyValue;
    });
  }

  async #getMany(wanted: readonly (Uint8Array | undefined)[]): Promise<(Uint8Array | undefined)[]> {
    const keys = wanted.filter((key) => key !== undefined);
    const values = await this.#engine.getMany(keys, { snapshot: this.#view.snapshot });
    let at = 0;
    return wanted.map((key) => key && values[at++]);
  }
}

/** The size of an event's key and values. */
export function eventSize({ keyValue, previous }: WatchEvent): number {
  return keyValue.key.length + keyValue.value.length + (previous?.value.length ?? 0);
}
