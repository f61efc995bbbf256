/** Writes a translated state into an empty engine, which sorts its changes by revision. */
import type { EngineEntry, KvEngine } from '../engine';
import {
  changeKey,
  decodeChange,
  encodeChange,
  META_KEYS,
  putClusterId,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  TABLE_NAMESPACES,
  type AppliedRecord,
  type RecordSink,
  type StoredChange,
} from '../mvcc';
import { BulkWriter } from '../state';
import type { StoreTuning } from '../tuning';
import type { Translator } from './translator';

/** Fills one engine. One call at a time. */
export class StateWriter {
  /** The caller starts the writes. */
  readonly bulk: BulkWriter;
  readonly #engine: KvEngine;
  readonly #writer = new RecordWriter();

  constructor(engine: KvEngine, tuning?: StoreTuning) {
    this.#engine = engine;
    this.bulk = new BulkWriter(engine, tuning);
  }

  /** Takes an old record, and the change that the translator has made of it. */
  add({ key, value }: EngineEntry, change: StoredChange | undefined): void {
    if (change !== undefined) this.#put(change);
    else if (TABLE_NAMESPACES.includes(key[0] as number)) this.bulk.put(key, value);
  }

  /** Makes the state durable. `putPosition` writes `applied`, and what describes the engine. */
  async finish(
    translator: Translator,
    clusterId: string,
    putPosition: (batch: RecordSink, applied: AppliedRecord) => void,
  ): Promise<void> {
    const applied = translator.finish();
    for (const change of translator.rangeDeletes()) this.#put(change);
    await this.bulk.write();
    await this.#markEnds(translator);
    const { compactDone, baseRevision } = translator.state;
    await this.bulk.finish((batch) => {
      putMetaCounter(this.#writer, batch, META_KEYS.schema, SCHEMA_VERSION);
      putClusterId(this.#writer, batch, clusterId);
      putMetaCounter(this.#writer, batch, META_KEYS.compactDone, compactDone);
      putMetaCounter(this.#writer, batch, META_KEYS.baseRevision, baseRevision);
      putPosition(batch, applied);
    });
  }

  /** Corrects `isLast` in the revisions that have several changes. */
  async #markEnds(translator: Translator): Promise<void> {
    const engine = this.#engine;
    for (const [main, lastSub] of translator.ends()) {
      for (const sub of [0, lastSub]) {
        const key = changeKey(main, sub);
        const value = engine.getSync(key);
        // A range delete is marked already, and has no records for its later subs.
        const change = value && decodeChange(engine.location, key, value);
        if (change === undefined || change.kind === 'deleteRange') continue;
        this.#put({ ...change, isLast: sub === lastSub });
      }
      if (this.bulk.isDue) await this.bulk.startWrite();
    }
  }

  #put(change: StoredChange): void {
    const { key, value } = encodeChange(this.#writer, change);
    this.bulk.put(key, value);
  }
}
