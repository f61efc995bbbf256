/** The two records of a member: damage, the files of 0.10.0, and a full disk. */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { seal } from '../../../base/encoding/sealed-json';
import { Simulator } from '../../../base/test-support/simulator';
import { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import { HINTS } from '../../../raft/identity/hints';
import { decodeRecord, readRecord, type RecordFormat } from '../../../raft/identity/record';
import { IDENTITY } from './identity';
import { formerClustersOf, noteLogOpened, openRecords } from './member-records';

const ID = '00000000000000a1';
const MEMBER = { clusterId: '00000000000000c1', memberId: ID, name: 'ä' };
const LOGS = ['00000000000000b1=00000000000000b2'];
const PEERS = [{ memberId: ID, name: 'a', address: 'a:1' }];
const OLDER = {
  'member.json': JSON.stringify({ ...MEMBER, members: PEERS, wasForced: true }),
  'first-start.json': JSON.stringify({ ...MEMBER, name: undefined, logs: LOGS }),
  'healing-id': ID,
  'never-started': '',
  'provisional-revision': '52\n',
  'auth-seen.json': '{"clusterId":"00000000000000c1","index":7}\n',
  'peers.json': JSON.stringify(PEERS),
  'client-urls.json': '{"b":["http://b"]}',
  'rebuilt.json': '{"atMs":5,"damage":"x"}',
  'peer-access.json': '{"memberId":"a"}',
  'peer-runs.json': '[{"memberId":"b","logId":"1","run":"1/1","term":9,"index":9}]',
  'unproven.json': '{"starts":1}\n',
};

const decode = <Value>(format: RecordFormat<Value>, files: Record<string, Uint8Array>) =>
  decodeRecord(format, (name) => files[name]);
const encoded = (files: Record<string, string>) =>
  Object.fromEntries(Object.entries(files).map(([name, text]) => [name, utf8(text)]));
const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

function machine(seed: string, files: Record<string, string>) {
  const simulator = new Simulator(seed);
  const device = new SimDisk(simulator, 'a');
  device.restore(new Map(Object.entries(encoded(files))));
  const start = () => {
    const process = simulator.process('a');
    return { process, disk: device.of(process) };
  };
  const run = <T>(work: Promise<T>) => simulator.runUntilSettled(work);
  return { simulator, device, start, run };
}

t.test('no flipped bit and no cut passes for a record', (t) => {
  const value = { ...MEMBER, phase: 'running' };
  const bytes = seal(value);
  t.strictSame(decode(IDENTITY, { 'member.json': bytes }), value);
  const damaged = Array.from(bytes.keys()).flatMap((at) => [
    bytes.subarray(0, at),
    ...Array.from({ length: 8 }, (_, bit) => bytes.with(at, bytes[at]! ^ (1 << bit))),
  ]);
  const identities = damaged.map((each) => decode(IDENTITY, { 'member.json': each }));
  t.strictSame(new Set(identities), new Set(['damaged']));
  const hints = damaged.map((each) => JSON.stringify(decode(HINTS, { [HINTS.file]: each })));
  t.strictSame(new Set(hints), new Set(['{}']));
  t.end();
});

t.test('the files of 0.10.0 are read', (t) => {
  const files = encoded(OLDER);
  t.strictSame(plain(decode(IDENTITY, files)), {
    ...MEMBER,
    phase: 'restored',
    members: PEERS,
    joins: false,
    wasForced: true,
    firstStart: { clusterId: MEMBER.clusterId, memberId: ID, logs: LOGS, isHealing: true },
    provisionalRevision: 52,
    authSeen: { clusterId: MEMBER.clusterId, index: 7 },
  });
  t.strictSame(plain(decode(HINTS, files)), {
    peers: PEERS,
    clientUrls: { b: ['http://b'] },
    rebuilt: { atMs: 5, damage: 'x' },
    access: { memberId: 'a' },
  });
  const identityOf = (given: Record<string, string>) => decode(IDENTITY, encoded(given));
  t.has(identityOf({ 'member.json': JSON.stringify({ ...MEMBER, isNew: true }) }), {
    phase: 'new',
  });
  t.has(identityOf({ 'member.json': JSON.stringify(MEMBER) }), { phase: 'running' });
  t.has(identityOf({ 'auth-seen.json': '{' }), { phase: 'empty', authSeen: { index: 0 } });
  const garbage = Object.fromEntries(Object.keys(OLDER).map((name) => [name, Uint8Array.of(255)]));
  t.strictSame(plain(decode(HINTS, garbage)), {});
  t.end();
});

t.test('a conversion can lose power at any step', async (t) => {
  const expected = plain([decode(IDENTITY, encoded(OLDER)), decode(HINTS, encoded(OLDER))]);
  let cuts = 0;
  for (let isWhole = false; !isWhole; cuts++) {
    const { simulator, device, start, run } = machine(`cut ${cuts}`, OLDER);
    const first = start();
    let changes = 0;
    device.beforeChange = () => {
      if (changes++ === cuts) simulator.schedule(0, () => first.process.kill());
    };
    void openRecords(first).then(() => (isWhole = changes <= cuts));
    await simulator.runFor(10_000);
    first.process.kill();
    device.powerCut();
    const second = start();
    const { identity, hints } = await run(openRecords(second));
    t.strictSame(plain([identity.value, hints.value]), expected, `cut ${cuts}`);
    const left = device.paths().filter((path) => !path.endsWith('.tmp'));
    t.strictSame(left, [HINTS.file, IDENTITY.file]);
  }
  t.ok(cuts > 10);
});

t.test('a full disk postpones the conversion, and the record of replaced clusters', async (t) => {
  const { device, start, run } = machine('full', OLDER);
  const { disk } = start();
  const fullDisk = t.capture(disk, 'replaceFile', () =>
    Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' })),
  );
  const records = await run(openRecords({ disk }));
  t.strictSame(device.paths(), Object.keys(OLDER).sort());
  await t.rejects(run(noteLogOpened(records, MEMBER, ID)), /no space/, 'a permission must end');
  const former = formerClustersOf(records, MEMBER.clusterId);
  former.learn(['old', MEMBER.clusterId]);
  await run(records.identity.settled());
  t.strictSame(former.ids(), ['old']);
  fullDisk.restore();
  former.learn([]);
  await run(records.identity.settled());
  t.has(await run(readRecord(IDENTITY, disk)), { formerClusterIds: ['old'], phase: 'running' });
});

t.test('a start replaces damaged hints, and keeps what 0.10.0 has noted since', async (t) => {
  for (const index of [6, 8]) {
    const authSeen = { clusterId: MEMBER.clusterId, index: 7 };
    const { start, run } = machine('again', {
      [IDENTITY.file]: fromUtf8(seal({ phase: 'empty', authSeen })),
      [HINTS.file]: fromUtf8(seal({ unprovenStarts: 1 })).replace('Starts', 'Stars'),
      'auth-seen.json': JSON.stringify({ ...authSeen, index }),
    });
    const { disk } = start();
    await run(openRecords({ disk }));
    t.has(await run(readRecord(IDENTITY, disk)), { authSeen: { index: Math.max(index, 7) } });
    t.strictSame(await run(disk.readFile(HINTS.file)), seal({}));
  }
});

t.test('a damaged identity stops the start, and is left as it is', async (t) => {
  const { device, start, run } = machine('damaged', { ...OLDER, 'member.json': '{' });
  const opening = run(openRecords({ ...start(), directory: '/data' }));
  await t.rejects(opening, { code: 'RAFT_DIRECTORY_UNUSABLE', message: '/data/member.json' });
  t.strictSame(device.paths(), Object.keys(OLDER).sort());
});
