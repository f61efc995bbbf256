/**
 * Divergent members (S52): clusters in which one state is modified directly in its engine, and the
 * encoding of the hash messages.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { MemoryEngineSet, readAll } from '../../engine';
import type { Revision } from '../../kv';
import { changeKey } from '../../mvcc';
import { StateStore } from '../../state';
import { CONF } from '../../state/test-support';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { StateComparison } from './state-comparison';
import { decodeSaidHashes, encodeSaidHashes } from './state-hash-codec';

const HASH = '00112233445566778899aabbccddeeff';
const key = utf8('a');

/** Applies another value to the next put, as a bug of apply would. */
function misapply(t: Test, member: SimMember, value: string): void {
  const { prototype } = StateStore;
  const apply = Reflect.get(prototype, 'apply');
  const { location } = member.engines.current;
  let isDone = false;
  t.capture(
    prototype,
    'apply',
    function (this: StateStore, ...[entries, confState]: Parameters<StateStore['apply']>) {
      const changed = entries.map((entry) => {
        const { command } = entry;
        if (isDone || this.reclaimer.location !== location || command?.kind !== 'txn') return entry;
        isDone = true;
        const success = command.txn.success.map((put) => ({ ...put, value: utf8(value) }));
        return { ...entry, command: { ...command, txn: { ...command.txn, success } } };
      });
      return apply.call(this, changed, confState);
    },
  );
}

/** Engines that hold what those of another member hold. */
async function copyOf(member: SimMember): Promise<MemoryEngineSet> {
  const engines = new MemoryEngineSet({ location: 'copy' });
  const batch = engines.current.batch();
  const everything = await readAll(member.engines.current, { start: new Uint8Array(0) });
  for (const { key, value } of everything) batch.put(key, value);
  await batch.write({ sync: true });
  return engines;
}

interface World {
  readonly cluster: SimReplicas;
  readonly leader: SimMember;
  readonly followers: readonly SimMember[];
  readonly put: (value: string) => Promise<unknown>;
}

async function start(seed: string): Promise<World> {
  const cluster = new SimReplicas(seed, 3);
  cluster.mayRebuild = true;
  await cluster.startAll();
  const leader = await cluster.leader();
  const { kv } = cluster.client();
  let revision = 0 as Revision;
  const put = async (value: string): Promise<unknown> => {
    const writing = kv.optimisticPut(key, utf8(value), revision);
    const result = await cluster.simulator.runUntilSettled(
      writing.catch((error: unknown) => error),
    );
    if (result instanceof Error) return result;
    ({ revision } = result as { revision: Revision });
    return result;
  };
  await put('1');
  // A follower applies it when the leader next sends its commit index.
  const isThere = ({ engines }: SimMember): boolean =>
    engines.current.getSync(changeKey(2, 0)) !== undefined;
  await cluster.simulator.runUntil('all have it', () => cluster.members.every(isThere), 2_000);
  return { cluster, leader, followers: cluster.members.filter((each) => each !== leader), put };
}

t.test('a member whose state differs from the majority exits within 2 s (S52)', async (t) => {
  for (const who of ['follower', 'leader'] as const) {
    const { cluster, leader, followers, put } = await start(`outvoted ${who}`);
    const wrong = who === 'leader' ? leader : followers[0]!;
    misapply(t, wrong, 'x');
    t.match(await put('2'), { succeeded: true });
    const { simulator } = cluster;
    await simulator.runUntil('it is found', () => cluster.failures.length > 0, 2_000);
    t.match(cluster.failures, [{ code: 'STORE_CORRUPT', message: /state hash at entry \d+ is/ }]);
    cluster.kill(wrong); // As bin does with the process of a replica that failed.
    t.match(await put('3'), { succeeded: true }, 'the others serve');
    await cluster.start(wrong);
    const found = (await cluster.statuses()).find(({ memberId }) => memberId === wrong.memberId);
    t.ok((found?.rebuiltMs ?? 0) > 0, 'it comes back with the state of another member (S7)');
    await simulator.runFor(10_000);
    t.equal(cluster.failures.length, 1);
  }
});

t.test('writes are rejected until a majority agrees on the state (S52)', async (t) => {
  const { cluster, followers, put } = await start('no majority');
  const [one, other] = followers as [SimMember, SimMember];
  misapply(t, one, 'x');
  misapply(t, other, 'y');
  t.match(await put('2'), { succeeded: true }, 'before it is seen');
  const { simulator } = cluster;
  await simulator.runFor(6_000);
  t.same(cluster.failures, [], 'nobody knows who is wrong');
  t.match(await put('3'), { code: 'STORE_CORRUPT', message: /no majority agrees/ });
  const { kv } = cluster.client();
  const read = (serializable: boolean): Promise<unknown> =>
    simulator.runUntilSettled(kv.get(key, { serializable }).catch((error: unknown) => error));
  t.match(await read(false), { code: 'STORE_CORRUPT' });
  t.match(await read(true), { revision: 3 }, 'what one member has can be looked at');

  // The operator replaces one of them: then two are the same, and the third is found.
  const sound = cluster.members.find((each) => !followers.includes(each))!;
  cluster.kill(one);
  one.engines = await copyOf(sound);
  await cluster.start(one);
  await simulator.runUntil('the other is found', () => cluster.failures.length > 0, 10_000);
  cluster.kill(other);
  await simulator.runFor(3_000);
  t.match(await put('4'), { succeeded: true }, 'the alarm is over');
});

t.test('state hash frames match the .proto, and malformed ones are rejected', (t) => {
  const { root } = protobuf.parse(readFileSync(join(__dirname, 'state-hash.proto'), 'utf8'));
  const type = root.lookupType('keelson.store.StateHashes');
  const said = {
    points: [
      { index: 256, hash: HASH },
      { index: 2 ** 40, hash: HASH },
    ],
    isQuestion: true,
  };
  const bytes = encodeSaidHashes(said);
  t.same(decodeSaidHashes(bytes), said);
  t.equal(Buffer.compare(type.encode(type.decode(bytes)).finish(), bytes), 0);
  t.throws(() => decodeSaidHashes(bytes.subarray(0, 9)), RangeError);
  const many = Array.from({ length: 17 }, (_, index) => ({ index, hash: HASH }));
  t.throws(
    () => decodeSaidHashes(encodeSaidHashes({ points: many, isQuestion: false })),
    /too many/,
  );
  t.throws(() => decodeSaidHashes(Buffer.from('0a021200', 'hex')), /received 0/);
  t.end();
});

t.test('a member that is always a few hashes behind still compares one (S52)', (t) => {
  let applied = 0;
  const sent: unknown[] = [];
  const comparison = new StateComparison({
    memberId: CONF.voters[0]!,
    state: {
      current: {
        applied: () => ({ index: applied, confState: CONF }),
        hashes: {
          at: (index) => (index > applied ? undefined : { index, hash: HASH }),
          isAhead: (index) => index > applied,
          newest: () => [],
        },
      },
    },
    clock: new ManualClock(),
    logger: nullLogger,
    alarms: undefined as never,
    isLeader: () => false,
    send: (data) => sent.push(decodeSaidHashes(data)),
    onOutvoted: () => t.fail('one of two voters is no majority'),
  });
  for (; applied < 10; applied++) {
    const points = [{ index: applied + 3, hash: 'f'.repeat(32) }];
    comparison.receive(CONF.voters[1]!, encodeSaidHashes({ points, isQuestion: false }));
    comparison.applied();
  }
  t.match(sent[0], { isQuestion: true, points: [{ index: 3, hash: HASH }] });
  t.end();
});
