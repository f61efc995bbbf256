/** Another program fills the disks of running members to the last byte. Needs root for a tmpfs. */
import { equal, match } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { hasCode } from '../../../base/error';
import { RealDisk } from '../../../base/node';
import { cutUnusedTail } from '../../../raft/wal/cut-tail';
import { empty, fill, smallDiskObstacle } from '../../fault-injection/harness/small-disk';
import { page, startLimited, type LimitedMember } from './limited-cluster';

const skip = smallDiskObstacle() ?? false;
const VALUE = randomBytes(20_000);

/**
 * Fills the disks amid writes. Resolves with the acknowledged keys, once all writers have failed.
 */
async function writeUntilFull(
  members: readonly LimitedMember[],
  prefix: string,
): Promise<string[]> {
  const keys: string[] = [];
  const write = async ({ client }: LimitedMember, writer: number): Promise<void> => {
    for (let i = 0; ; i++) {
      const key = `${prefix}/${writer}/${i}`;
      try {
        await client.put(key, VALUE);
      } catch (error) {
        if (keys.length >= 100) return;
        if (!hasCode(error, 'STORE_TIMEOUT')) throw error;
        continue;
      }
      if (keys.push(key) === 100) for (const { directory } of members) fill(directory);
    }
  };
  await Promise.all([...members, ...members].map(write));
  return keys;
}

async function checkKeys(
  t: Test,
  members: readonly LimitedMember[],
  keys: readonly string[],
): Promise<void> {
  for (const { client, program } of members) {
    await program.ready(() => client.get('first'));
    const { keyValues } = await client.list({ prefix: '' });
    const whole = new Set(
      keyValues.filter(({ value }) => value.equals(VALUE)).map(({ key }) => String(key)),
    );
    t.same(
      keys.filter((key) => !whole.has(key)),
      [],
      'a linearizable read has every acknowledged write',
    );
  }
}

/** A member that has not noticed yet may still forward a write, so this tries again. */
async function rejectedKey({ address, program }: LimitedMember): Promise<string> {
  let attempts = 0;
  await program.ready(async () => {
    const body = JSON.stringify({ key: btoa(`rejected/${address}/${++attempts}`), value: 'MQ==' });
    const response = await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body });
    match(await response.text(), /database space exceeded/);
  });
  return `rejected/${address}/${attempts}`;
}

async function resume(members: readonly LimitedMember[]): Promise<void> {
  for (const { directory } of members) empty(directory);
  for (const { client, program } of members) await program.ready(() => client.put('again', '1'));
}

/** The client repeats a rejected call, and reports a timeout if that ends during an attempt. */
async function endOf(call: () => Promise<unknown>): Promise<unknown> {
  let end: unknown = 'STORE_TIMEOUT';
  for (let attempts = 0; attempts < 20 && end === 'STORE_TIMEOUT'; attempts++) {
    end = await call().then(
      () => 'served',
      (error: unknown) => (error as { code?: string }).code,
    );
  }
  return end;
}

/** One full disk: the others go on, so that member's state is out of date. */
async function checkLaggard(t: Test, members: readonly LimitedMember[]): Promise<void> {
  const [full, other] = members as [LimitedMember, LimitedMember];
  fill(full.directory);
  await full.program.ready(async () => equal((await page(full, '/readyz/disk')).status, 503));
  await other.program.ready(() => other.client.put('missed', VALUE));
  t.equal(await endOf(() => full.client.get('missed')), 'RAFT_NO_SPACE');
  t.equal(await endOf(() => full.client.put('missed', '1')), 'RAFT_NO_SPACE');
  await resume(members);
  await checkKeys(t, [full], ['missed']);
}

for (const count of [1, 3]) {
  t.test(`${count} on full disks: reads work, and writes resume`, { skip }, async (t) => {
    const members = await startLimited(t, { count, hasSmallDisks: true });
    const keys = await writeUntilFull(members, 'a');
    for (const member of members) {
      t.match(await member.client.get('first', { serializable: true }), {
        keyValue: { key: Buffer.from('first') },
      });
    }
    if (count === 1) await checkKeys(t, members, keys);
    const rejected = await Promise.all(members.map(rejectedKey));
    await resume(members);
    await checkKeys(t, members, keys);
    for (const key of rejected) t.equal((await members[0]!.client.get(key)).keyValue, undefined);
    if (count === 3) await checkLaggard(t, members);
    t.same(
      members.flatMap(({ exits }) => exits),
      [],
    );
  });
}

t.test(
  'a member stops and starts on a full disk, and serves linearizable reads',
  { skip },
  async (t) => {
    const members = await startLimited(t, { count: 1, hasSmallDisks: true });
    const [member] = members as [LimitedMember];
    await member.client.put('before', VALUE);
    fill(member.directory);
    await member.program.ready(async () => equal((await page(member, '/readyz/disk')).status, 503));
    await checkKeys(t, members, ['before']);
    await resume(members);
    await member.program.kill();
    fill(member.directory);
    member.program.start();
    await checkKeys(t, members, ['before']);

    fill(member.directory);
    await member.program.kill('SIGTERM');
    t.match(member.log(), /INFO +stopped/);
    await cutUnusedTail(new RealDisk(member.directory), 'wal');
    fill(member.directory);
    member.program.start();
    await member.program.ready(() => {
      match(member.log(), /waiting for disk space to start/);
      return Promise.resolve();
    });
    await resume(members);
    await checkKeys(t, members, ['before']);
  },
);

t.test("without a spare, a start uses the last segment's unused end", { skip }, async (t) => {
  const members = await startLimited(t, { count: 1, hasSmallDisks: true });
  const [member] = members as [LimitedMember];
  await member.client.put('before', VALUE);
  await member.client.put('other', randomBytes(500_000));
  await member.program.kill();
  for (const name of ['spare', 'spare.new'])
    rmSync(join(member.directory, 'wal', name), { force: true });
  fill(member.directory);
  member.program.start();
  await checkKeys(t, members, ['before']);

  // The last segment is short now, so the next start has only the spare.
  await resume(members);
  await member.program.kill();
  fill(member.directory);
  member.program.start();
  await checkKeys(t, members, ['before']);
});
