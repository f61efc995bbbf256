/** Each reader of backups, with the same data in today's format, that of 0.9.0, and etcd's. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { writeSnapshotFile } from '../file/snapshot-file';
import type { KeyRange } from '../../store/kv';
import { ALL, Bench, CLUSTER, put, remove } from '../../store/state/test-support';
import { LOG_ID, MEMBER } from '../test-support/small-backups';
import { readBackup } from './backup-files';
import { readBackupIdentity } from './backup-identity';
import { withBackupVersions } from './backup-versions';
import { restoreMember } from '../restore/restore';
import { convertSnapshot, inspectSnapshot } from '../save/snapshot';

/** What 0.9.0 has saved after the writes of {@link save}. */
const RELEASED = Buffer.from(
  'a2VlbHNuYXAAAAABAAAASwAAAAAAAAPoAQEAAAAAAAAAwQYBBgAeul4fA/x7VOIda/+ojskLZxFAkOogicQCAAAA' +
    'AAAAAAEAAAAAAAAAAgABAAAAAAAAAAMAAZUsG3gn0C1CIo1jcQgAYXBwbGllZD0GAQYAHrpeHwP8e1TiHWv/qI7J' +
    'C2cRQJDqIInEAgAAAAAAAAABAAAAAAAAAAIAAQAAAAAAAAADAAGVLBt4CgBjbHVzdGVySWQMAAAAAAAAAMGZY4ft' +
    'BwBzY2hlbWEFAdiWYZUCEGIKAgQAAgAzAawBPQIQYwoFBQABADQbnDh7DSAAAAAAAAAAAgAAAAAVAAEBYgIBAAAA' +
    'g9zvt1MWgsoJYE9aDSAAAAAAAAAAAwAAAAAVAAEBYQMBAAAAGtW+DbIQ/XkXzCvKDSAAAAAAAAAABAAAAAAVAAEB' +
    'YgICAAIAbdKOm6PY0w4r+IKyDSAAAAAAAAAABQAAAAAVAAEBYwUBAAAA87YbOMHn42ayL+2uDSAAAAAAAAAABgAA' +
    'AAAVAQEBYQAAAAMAAAAAAGcRQJBCnpLrEDBhAAH//////////P////8KBgADAQAynJ4yyxAwYgAB//////////3/' +
    '////CgQAAgEAMUpz+DwJcAAAAAAAAAABGQJtMQdtMToyMzgwAQAAAAAAAAChAZBc+GIADAADEAIgBTACUABRAGAA' +
    'YQBiAHABcQB4AMhhdDfSffBJEq8mIvtbr+KYxkvuiECIKX9PXETB1izM',
  'base64',
);

async function save(path: string, leases = 0): Promise<void> {
  const bench = await Bench.open(undefined, { initialMembers: [MEMBER] });
  await bench.apply({ kind: 'logId', memberId: MEMBER.memberId, logId: LOG_ID, incarnation: 1 });
  await bench.apply(put('b', '1'), put('a', '2'), put('b', '3'), put('c', '4'), remove('a'));
  const ids = Array.from({ length: leases }, (_, i) => (i + 1).toString(16).padStart(16, '0'));
  if (leases > 0)
    await bench.apply(
      ...ids.map((leaseId) => ({ kind: 'leaseGrant', leaseId, ttlSeconds: 9 }) as const),
    );
  const source = bench.store.export('backup');
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let piece; (piece = await source.next(65_536)) !== undefined;) yield piece;
  }
  await writeSnapshotFile(path, { madeMs: 1000, header: (await source.meta()).header }, pieces());
}

/** Each version as key=value, with the revision that has ended it. */
function versionsIn(path: string, range: KeyRange): Promise<string> {
  return withBackupVersions(path, {}, async (backup) => {
    const found = [];
    for (const part of ['current', 'history'] as const) {
      for await (const chunk of backup.versions(part, range)) found.push(...chunk);
    }
    return found
      .map(({ keyValue, supersededMain = '' }) =>
        [fromUtf8(keyValue.key), fromUtf8(keyValue.value), supersededMain].join(':'),
      )
      .join(' ');
  });
}

t.test('every format is identified, verified, listed and restored alike', async (t) => {
  const directory = t.testdir({ released: RELEASED });
  const pathOf = (name: string): string => join(directory, name);
  await save(pathOf('current'));
  for (const name of ['current', 'released'])
    await convertSnapshot(pathOf(name), pathOf(`${name}.db`), {});
  const names = ['current', 'current.db', 'released', 'released.db'];
  t.same(readdirSync(directory).sort(), names, 'a conversion leaves nothing else');
  t.ok(readFileSync(pathOf('current.db')).equals(readFileSync(pathOf('released.db'))));
  for (const name of names) {
    const path = pathOf(name);
    writeFileSync(`${path}.gz`, gzipSync(readFileSync(path)));
    for (const each of [path, `${path}.gz`]) {
      t.has(await readBackupIdentity(each), { clusterId: CLUSTER, lineage: undefined }, each);
    }
    t.has(await inspectSnapshot(path), {
      revision: 6,
      keys: 2,
      made: new Date(1000).toISOString(),
    });
    t.equal(await versionsIn(`${path}.gz`, ALL), 'b:3: c:4: a:2:6 b:1:4');
    t.equal(await versionsIn(path, { start: utf8('b'), end: utf8('c') }), 'b:3: b:1:4');
  }
  const restore = (name: string, to: string) =>
    restoreMember(pathOf(name), { dataDir: pathOf(to), bumpRevision: 0 });
  const first = await restore('released', 'a');
  const second = await restore('released', 'b');
  t.has(first, { keys: 2, revision: 6, identity: { clusterId: second.identity.clusterId } });
  t.not((await restore('current', 'c')).identity.clusterId, first.identity.clusterId);
  t.notOk(readdirSync(first.root).includes('.converting'));
});

t.test('a damaged file is rejected in either format, and nothing is left', async (t) => {
  const directory = t.testdir({ released: RELEASED });
  await save(join(directory, 'current'));
  for (const path of [join(directory, 'current'), join(directory, 'released')]) {
    const intact = readFileSync(path);
    for (const at of [intact.length - 70, intact.length - 1]) {
      writeFileSync(path, Buffer.from(intact).fill(intact[at]! ^ 1, at, at + 1));
      const error = /is corrupt at byte \d+.*Use another copy/;
      await t.rejects(restoreMember(path, { dataDir: join(directory, 'new') }), error);
      await t.rejects(convertSnapshot(path, join(directory, 'db'), {}), error);
      await t.rejects(versionsIn(path, ALL), error);
    }
  }
  t.same(readdirSync(directory).sort(), ['current', 'released']);
});

t.test('the members are found behind more than a piece of leases', async (t) => {
  const path = join(t.testdir(), 'backup');
  await save(path, 60_000);
  t.ok(readFileSync(path).length > 1024 * 1024);
  t.equal((await readBackup(path))?.logs.length, 1);
});
