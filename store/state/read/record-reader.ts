/**
 * Reads the versions that the index names. A record is never rewritten, so it is either the right
 * one, or missing or damaged, which is corruption (S7).
 */
import { runSteps, waitFor, type Steps } from '../../../base/async/steps';
import type { Clock } from '../../../base/ports/clock';
import type { KvEngine } from '../../engine';
import type { KeyValue } from '../../kv';
import { changeKey, corrupt, decodeChange, describeKey } from '../../mvcc';
import type { ChangePosition, RecordName } from '../../mvcc';
import type { StoreTuning } from '../../tuning';

/** Where the records are. */
export interface RecordReaderOptions {
  readonly engine: KvEngine;
  readonly tuning: StoreTuning;
  /** Without it, lookups on this thread are not timed. */
  readonly clock?: Pick<Clock, 'monotonicMs'> | undefined;
  /** How many records are read on this thread. Default: as for a client. */
  readonly syncRecords?: number;
  /** Gives the pairs that the engine does not have yet. */
  readonly unwritten?: (position: ChangePosition) => KeyValue | undefined;
}

/** A record to read, and its place in the result. */
interface Wanted {
  readonly name: RecordName;
  readonly at: number;
}

/** The caller makes sure that removal leaves the records alone meanwhile. */
export class RecordReader {
  readonly #options: RecordReaderOptions;

  constructor(options: RecordReaderOptions) {
    this.#options = options;
  }

  /** One version, read on this thread even if that has to wait for the disk. */
  readAtOnce(name: RecordName): KeyValue {
    const { engine, unwritten } = this.#options;
    const staged = unwritten?.(name);
    if (staged !== undefined) return staged;
    const key = changeKey(name.main, name.sub);
    return this.#pairOf(key, engine.getSync(key));
  }

  *one(name: RecordName): Steps<KeyValue> {
    if (this.#options.engine.prefersGetMany !== true) return this.readAtOnce(name);
    return (yield* this.all([name]))[0] as KeyValue;
  }

  /** The versions in the order of `names`. A few are read at once, and others by the engine. */
  *all(names: readonly RecordName[]): Steps<KeyValue[]> {
    const { engine, tuning, clock, unwritten } = this.#options;
    const { syncRecords = tuning.lookups.syncRecords } = this.#options;
    const endMs = (clock?.monotonicMs() ?? 0) + tuning.lookups.syncMs;
    let isSync = names.length <= syncRecords && engine.prefersGetMany !== true;
    // A caller that goes on to its next chunk must not get each without a turn of the event loop.
    isSync &&= names.reduce((sum, { bytes }) => sum + bytes, 0) < tuning.turnBytes;
    const pairs = new Array<KeyValue>(names.length);
    const rest: Wanted[] = [];
    for (const [at, name] of names.entries()) {
      const pair = isSync ? this.readAtOnce(name) : unwritten?.(name);
      if (pair === undefined) rest.push({ name, at });
      else pairs[at] = pair;
      isSync &&= (clock?.monotonicMs() ?? 0) <= endMs;
    }
    if (rest.length > 0) yield* waitFor(() => this.#fetch(rest, pairs));
    return pairs;
  }

  /** Like {@link all}, for a caller that waits anyway. */
  async read(names: readonly RecordName[]): Promise<KeyValue[]> {
    return runSteps(this.all(names));
  }

  /** In the order of revisions, neighbours share LevelDB's blocks. */
  async #fetch(wanted: Wanted[], pairs: KeyValue[]): Promise<void> {
    wanted.sort((a, b) => a.name.main - b.name.main || a.name.sub - b.name.sub);
    const keys = wanted.map(({ name }) => changeKey(name.main, name.sub));
    const values = await this.#options.engine.getMany(keys);
    wanted.forEach(({ at }, i) => (pairs[at] = this.#pairOf(keys[i] as Uint8Array, values[i])));
  }

  #pairOf(key: Uint8Array, value: Uint8Array | undefined): KeyValue {
    const { location } = this.#options.engine;
    const change = value && decodeChange(location, key, value);
    if (change?.kind === 'put') return change.keyValue;
    throw corrupt(location, `record ${describeKey(key)} is missing`);
  }
}
