/** The replay of another store's changes. Whole conversions are tested with etcd's files. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { DEFAULT_TUNING } from '../../tuning';
import { BulkWriter } from './bulk-writer';
import { replayChanges, type ForeignChange } from './foreign-replay';

t.test('a replay of large values awaits writes, so that timers can run', async (t) => {
  const engine = new MemoryEngine();
  const bulk = new BulkWriter(engine);
  const writes = t.capture(bulk, 'write', bulk.write.bind(bulk));
  const key = utf8('a');
  const value = new Uint8Array(DEFAULT_TUNING.turnBytes / 2);
  const createRevision = 2 as Revision;
  const counts: number[] = [];
  function* changes(): Generator<ForeignChange> {
    for (let version = 1; version <= 4; version++) {
      const main = (1 + version) as Revision;
      const pair = { key, value, createRevision, modRevision: main, version, leaseId: NO_ID };
      yield { main, key, pair, offset: 0 };
      counts.push(writes().length);
    }
  }
  t.match(await replayChanges(changes(), 0, engine, bulk), { firstLogged: 2, lastRevision: 5 });
  t.same(counts, [0, 1, 0, 1]);
});
