/** What the hub decides in cases that no client brings about at will. */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { FAULTS_MAX } from '../../../base/faults/installed-fault';
import { RealClock } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { openLocalStore } from '../../replica';
import type { Sighting } from '../sighting';
import { FaultHub } from './hub';
import { joinInThread } from './in-thread';

const key = utf8('k');
const put = { kind: 'put', key, value: key, leaseId: NO_ID, withPrevious: false } as const;
const txn = { compare: [], success: [put], failure: [] };

async function start(t: Test) {
  const clock = new RealClock();
  const random = new SeededRandom('hub');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  const hub = new FaultHub({ store: () => local.kv, clock, logger: nullLogger });
  const line = joinInThread(hub);
  t.teardown(() => {
    hub.close();
    return local.close();
  });
  const request = { kind: 'request', client: 'a', revision: 1 as Revision } as const;
  const ask = (isRepeat = false) =>
    line.ask({ ...request, id: line.nextId(), call: { kind: 'keys', txn }, isRepeat });
  return { hub, ask, store: local.kv };
}

t.test('an error spares a repeated write, whose first attempt may have been applied', async (t) => {
  const { hub, ask } = await start(t);
  await hub.call('add', [{ action: 'error' }]);
  t.match((await ask()).failure, { code: 'STORE_OVERLOADED' });
  t.equal((await ask(true)).failure, undefined);
});

t.test('changes that were compacted unseen are reported as lost', async (t) => {
  const { hub, ask, store } = await start(t);
  const seen: Sighting[] = [];
  hub.listen((sighting) => seen.push(sighting));
  for (let write = 0; write < 3; write++) await store.txn(txn);
  await store.compact(4 as Revision);
  await ask();
  await hub.catchUp();
  t.match(seen, [
    { kind: 'request' },
    { kind: 'changes-lost', revision: 3 },
    { kind: 'change', revision: 4 },
  ]);
});

t.test('the number of faults is limited', async (t) => {
  const { hub } = await start(t);
  const add = () => hub.call('add', [{ action: 'hold' }]);
  for (let count = 0; count < FAULTS_MAX; count++) await add();
  await t.rejects(add(), /at most 1000 faults/);
  await hub.call('remove', ['s1']);
  t.match(await add(), { id: 's1001' });
});
