/** Finds the record that a test wants to damage. */
import { assert } from '../../base/assert';
import { fromUtf8 } from '../../base/encoding/bytes';
import { readAll, type KvEngine } from '../engine';
import { changeBounds, decodeChange } from '../mvcc';

/** The engine's key of the newest put of `key`. */
export async function recordKeyOf(engine: KvEngine, key: string): Promise<Uint8Array> {
  const found = (await readAll(engine, changeBounds(0))).findLast((record) => {
    const change = decodeChange(engine.location, record.key, record.value);
    return change.kind === 'put' && fromUtf8(change.keyValue.key) === key;
  });
  assert(found !== undefined, 'the engine has a put of the key', { key });
  return found.key;
}
