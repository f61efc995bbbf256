/** Reads the meta records of an engine that has layout 1 to 4. */
import { equalBytes } from '../../base/encoding/bytes';
import type { KvEngine } from '../engine';
import type { Revision } from '../kv';
import {
  changeKey,
  corrupt,
  decodeApplied,
  decodeBody,
  decodeMetaCounter,
  decodeRetained,
  FIRST_REVISION,
  META_KEYS,
  SCHEMA_VERSION,
  type RetainedRecord,
} from '../mvcc';
import { OLD_NAMESPACE } from './records';
import { readSweeps, type Sweeps } from './sweeps';
import type { OldState } from './translator';

/** An old state in an engine. */
export interface StoredState extends OldState {
  /** The part of the record `retention` that can be trusted. */
  readonly retention: RetainedRecord | undefined;
}

/** Whether the engine has a state of 0.9.0 or older. Throws if the record of that is corrupt. */
export function hasLegacyLayout(engine: KvEngine): boolean {
  return (counterOf(engine, META_KEYS.schema) ?? SCHEMA_VERSION) < SCHEMA_VERSION;
}

/** Checks and reads the meta records. */
export async function readStoredState(engine: KvEngine): Promise<StoredState> {
  const { location } = engine;
  const value = engine.getSync(META_KEYS.applied);
  if (value === undefined) throw corrupt(location, 'meta record "applied" is missing');
  const applied = decodeApplied(location, value);
  const { compactRevision } = applied;
  const sweeps = await readSweeps(engine);
  const retention = readRetention(engine, compactRevision, sweeps);
  const releasedRevision = retention?.releasedRevision ?? compactRevision;
  return {
    location,
    applied,
    retention,
    compactDone: Math.min(releasedRevision + 1, compactRevision) as Revision,
    baseRevision: (counterOf(engine, META_KEYS.baseRevision) ?? FIRST_REVISION) as Revision,
    sweeps: sweeps.pending,
    refuse: (what) => corrupt(location, what),
  };
}

/**
 * A release up to 0.7.0, or one that retained nothing, may have run since the record was written.
 * It removed changes in order, and its sweeps dropped the values of compacted deletes.
 *
 *   00 retention   varint revision · varint periods · each: three varints · mark of the sweeps
 */
function readRetention(
  engine: KvEngine,
  compactRevision: Revision,
  { pending, mark }: Sweeps,
): RetainedRecord | undefined {
  const value = engine.getSync(META_KEYS.retention);
  if (value === undefined) return undefined;
  const stored = decodeRetained(engine.location, value);
  const storedMark = decodeBody(engine.location, META_KEYS.retention, value, (body) => {
    body.next();
    for (let left = 3 * body.next(); left > 0; left--) body.next();
    return body.rest();
  });
  const oldest = Math.max(stored.releasedRevision, FIRST_REVISION) + 1;
  const oldestKey = Uint8Array.of(OLD_NAMESPACE.revisionLog, ...changeKey(oldest, 0).subarray(1));
  const hasOldest = engine.getSync(oldestKey) !== undefined || pending[0]?.main === oldest;
  if (hasOldest && equalBytes(mark, storedMark)) return stored;
  return { ...stored, releasedRevision: Math.max(stored.releasedRevision, compactRevision) };
}

function counterOf(engine: KvEngine, key: Uint8Array): number | undefined {
  const value = engine.getSync(key);
  return value && decodeMetaCounter(engine.location, key, value);
}
