/**
 * Turns records of the revision log into events. Their values come from the current column or the
 * history. Every event except a creation has its previous value, because versions superseded at or
 * above the compact revision are kept (S31).
 */
import { allowsSync, type KvEngine } from '../../engine';
import type { KeyValue, Revision, WatchEvent } from '../../kv';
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

/** The records of one call. They are few, because the size of their values is unknown. */
const GROUP_RECORDS = 4;
/** An engine on this thread yields only in a larger lookup, so its groups grow up to this size. */
const GROWN_GROUP_RECORDS = 32;

/** A version that an event needs, and its pair once that is found. */
interface Wanted {
  readonly key: Uint8Array;
  readonly main: Revision;
  readonly sub: number;
  found: KeyValue | undefined;
}

/** Fetches the values of consecutive groups of records from one view. */
export class EventValues {
  /** How many records the next call should have. */
  groupSize = GROUP_RECORDS;
  readonly #engine: KvEngine;
  readonly #view: ReadView;
  /** Where most puts of the last group were found, and so where the next are looked up first. */
  #isMostlyCurrent: boolean | undefined;
  /** What this thread may still look up before the event loop needs a turn. */
  #left = { lookups: 0, bytes: 0 };

  constructor(engine: KvEngine, view: ReadView) {
    this.#engine = engine;
    this.#view = view;
  }

  /** The event of each record; undefined where it is not needed. */
  async neededEvents(
    records: readonly RevisionLogRecord[],
    needs: PartRequest['needs'],
  ): Promise<(WatchEvent | undefined)[]> {
    const puts: Wanted[] = [];
    const replaced: Wanted[] = [];
    const wanted = records.map((record) => {
      const { type, key, main, sub, previousMain, previousSub } = record;
      const need = needs(type, key);
      if (need === 'nothing') return undefined;
      const put: Wanted = { key, main, sub, found: undefined };
      const previous: Wanted = { key, main: previousMain, sub: previousSub, found: undefined };
      if (type === 'put') puts.push(put);
      if (need === 'previous' && previousMain !== 0) replaced.push(previous);
      return { kind: type, put, previous };
    });
    await this.#find(puts, replaced);
    if (this.#view.snapshot.takesTurns === true) {
      this.groupSize = Math.min(2 * this.groupSize, GROWN_GROUP_RECORDS);
    }
    return wanted.map((each) => {
      if (each === undefined) return undefined;
      const { kind, put, previous } = each;
      const keyValue = put.found ?? tombstone(put.key, put.main);
      return { kind, keyValue, previous: previous.found };
    });
  }

  async #find(puts: readonly Wanted[], replaced: readonly Wanted[]): Promise<void> {
    const all = [...puts, ...replaced];
    if (all.length === 0) return;
    const { revision, tuning } = this.#view;
    const isRecent = ({ main }: Wanted): boolean => revision - main < tuning.recentRevisions;
    const isCurrentFirst = this.#isMostlyCurrent ?? puts.every(isRecent);
    if (!isCurrentFirst) await this.#fromHistory(all);
    const currentCount = await this.#fromCurrent(puts.filter(isMissing));
    if (isCurrentFirst) await this.#fromHistory(all.filter(isMissing));
    this.#isMostlyCurrent = currentCount > puts.length / 2;
    if (all.some(isMissing)) {
      throw corrupt(this.#engine.location, 'a key version is missing from the history');
    }
  }

  /** Returns how many it found. */
  async #fromCurrent(versions: readonly Wanted[]): Promise<number> {
    const { sweeps } = this.#view;
    const keys = versions.map(({ key, main }) => sweeps.asOf(main).locate(key));
    const values = await this.#lookUp(keys);
    versions.forEach((version, at) => {
      const value = values[at];
      const current = value && decodeCurrent(this.#engine.location, currentKey(version.key), value);
      const isSame =
        current?.keyValue.modRevision === version.main && current.modSub === version.sub;
      if (isSame) version.found = current.keyValue;
    });
    return versions.length - versions.filter(isMissing).length;
  }

  async #fromHistory(versions: readonly Wanted[]): Promise<void> {
    const { location } = this.#engine;
    const keys = versions.map(({ key, main, sub }) => historyKey(key, main, sub));
    const values = await this.#lookUp(keys);
    versions.forEach((version, at) => {
      const value = values[at];
      version.found = value && decodeHistory(location, keys[at] as Uint8Array, value).keyValue;
    });
  }

  /**
   * Many groups share a trip through the event loop: the engine's threads read the first, and this
   * thread the others, where it can stop at an exact size.
   */
  async #lookUp(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const { snapshot, tuning } = this.#view;
    const isSync = allowsSync(this.#engine, snapshot) && snapshot.takesTurns !== true;
    const left = this.#left;
    const values: (Uint8Array | undefined)[] = [];
    for (const key of keys) {
      if (left.lookups <= 0 || left.bytes <= 0 || !isSync) break;
      const value = this.#engine.getSync(key, { snapshot });
      values.push(value);
      left.lookups -= 1;
      left.bytes -= value?.length ?? 0;
    }
    if (values.length === keys.length) return values;
    const rest = await this.#engine.getMany(keys.slice(values.length), { snapshot });
    const bytes = rest.reduce((sum, value) => sum + (value?.length ?? 0), 0);
    this.#left = { lookups: tuning.eventTurn.lookups, bytes: tuning.eventTurn.bytes - bytes };
    return [...values, ...rest];
  }
}

function isMissing({ found }: Wanted): boolean {
  return found === undefined;
}

/** The size of an event's key and values. */
export function eventSize({ keyValue, previous }: WatchEvent): number {
  return keyValue.key.length + keyValue.value.length + (previous?.value.length ?? 0);
}
