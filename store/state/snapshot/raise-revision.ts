/** Moves a restored state to a higher revision, as if it had been restored there (S97). */
import { assert } from '../../../base/assert';
import type { KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import {
  decodeMetaCounter,
  META_KEYS,
  putApplied,
  putFlushed,
  putMetaCounter,
  RecordWriter,
  type AppliedRecord,
  type FlushedRecord,
} from '../../mvcc';

/** A restore writes none of these, and the next open derives them from the revision. */
const DERIVED_META = [
  META_KEYS.retention,
  META_KEYS.untimed,
  META_KEYS.grants,
  META_KEYS.newGrants,
];

/** Writes one durable batch. The state must have no history. */
export function writeRaisedRevision(
  engine: KvEngine,
  { applied, flushed }: { readonly applied: AppliedRecord; readonly flushed: FlushedRecord },
  revision: Revision,
): Promise<void> {
  const { location } = engine;
  const stored = engine.getSync(META_KEYS.baseRevision);
  const base = stored && decodeMetaCounter(location, META_KEYS.baseRevision, stored);
  assert(base === applied.revision, 'only a state without history is raised', { base });
  assert(revision > base, 'a raise never lowers the revision', { base, revision });
  const writer = new RecordWriter();
  const batch = engine.batch();
  putApplied(writer, batch, { ...applied, revision, compactRevision: revision });
  putFlushed(writer, batch, { ...flushed, revision });
  putMetaCounter(writer, batch, META_KEYS.baseRevision, revision);
  for (const key of DERIVED_META) batch.delete(key);
  return batch.write({ sync: true });
}
