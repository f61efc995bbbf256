/**
 * A seed flips a bit in any file of a stopped member, cuts it, or puts an older copy back. No intact
 * member may stop, no write may be lost, and the remedy must work. `KEELSON_SEEDS` chooses seeds.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { repairMember, type Repaired } from '../../../backup/repair/repair-member';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { connectStore } from '../../../runtime/store-entry';
import { verdictOn } from '../verify/verify';
import { planCluster, startFromFlags, type Flags, type Member } from './test-support/members';

const [FIRST = 0, END = isLongRun ? 60 : 3] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
const SEEDS = Array.from({ length: END - FIRST }, (_, i) => FIRST + i);
const root = t.testdir();
const SERVING = /serving clients/;

t.setTimeout(1_500_000);

const directoryOf = (flags: Flags) => join(String(flags['data-dir']), 'keelson');

function filesOf(flags: Flags): Map<string, Buffer> {
  const at = directoryOf(flags);
  const names = fs.readdirSync(at, { recursive: true, encoding: 'utf8' }).sort();
  const used = names.filter((name) => !name.startsWith('before-repair'));
  const files = used.filter((name) => fs.statSync(join(at, name)).isFile());
  return new Map(files.map((name) => [name, fs.readFileSync(join(at, name))]));
}

/** Half of the seeds choose one of the two records. Returns what it has done. */
function damage(flags: Flags, older: Map<string, Buffer>, seed: number): string {
  const random = new SeededRandom(`damage ${seed}`);
  const files = filesOf(flags);
  const names = [...files.keys()].filter((name) => seed % 2 === 1 || name.startsWith('member'));
  const name = random.pick(names);
  const bytes = files.get(name)!;
  // A segment of the WAL is mostly unused.
  const at = random.below(bytes.findLastIndex((byte) => byte !== 0) + 1 || 1);
  const versions = {
    flipped: bytes.map((byte, i) => (i === at ? byte ^ (1 << random.below(8)) : byte)),
    cut: bytes.subarray(0, at),
    ...(older.has(name) && { older: older.get(name)! }),
  };
  const [kind, damaged] = random.pick(Object.entries(versions));
  fs.writeFileSync(join(directoryOf(flags), name), damaged);
  return `${name} ${kind} at ${at}`;
}

/** The member once it serves, or the error with which its start or the member has ended. */
async function outcomeOf(t: Test, flags: Flags): Promise<Member | Error> {
  try {
    const member = await startFromFlags(t, flags);
    await Promise.race([member.logged(SERVING), member.ended]).catch(async (error: unknown) => {
      await Promise.allSettled([member.close()]);
      throw error;
    });
    return member;
  } catch (error) {
    return error as Error;
  }
}

async function serving(t: Test, flags: Flags): Promise<Member> {
  const outcome = await outcomeOf(t, flags);
  if (outcome instanceof Error) throw outcome;
  return outcome;
}

const clientOf = (flags: Flags) =>
  connectStore({
    endpoints: [new URL(String(flags['listen-client-urls'])).host],
    insecurePlaintext: true,
    requestTimeoutMs: 60_000,
  });

async function alarmsOf(flags: Flags) {
  await using store = clientOf(flags);
  return (await store.status()).alarms;
}

/** Follows the repair's own messages. Undefined if only a backup can help. */
async function repair(directory: string, allowAuthOff = false): Promise<Repaired['report']> {
  try {
    return (await repairMember(directory, { allowAuthOff })).report;
  } catch (error) {
    if (String(error).includes('Restore a backup')) return undefined;
    if (allowAuthOff || !String(error).includes('--allow-auth-off')) throw error;
    return repair(directory, true);
  }
}

async function plan(count: number): Promise<Flags[]> {
  const planned = await planCluster(root, count);
  return planned.map((flags) => {
    const plain = JSON.parse(JSON.stringify(flags).replaceAll('https', 'http')) as Flags;
    return { ...plain, 'auto-tls': false, 'peer-auto-tls': false, 'self-heal': count > 1 };
  });
}

t.test('in a cluster, the damage stays with its member', async (t) => {
  const all = await plan(3);
  let written = 0;
  const writeAndStop = async (members: readonly Member[]) => {
    {
      await using store = clientOf(all[0]!);
      for (let i = 0; i < 5; i++) await store.put(`/${written++}`, 'value');
    }
    for (const member of members) await member.close();
  };
  const startAll = () => Promise.all(all.map((flags) => serving(t, flags)));
  await writeAndStop(await startAll());
  for (const seed of SEEDS) {
    const victim = all[seed % 3]!;
    const older = filesOf(victim);
    await writeAndStop(await startAll());
    const what = `seed ${seed}: ${damage(victim, older, seed)}`;
    const members = await Promise.all(
      all.map(async (flags) => {
        if (flags !== victim) return serving(t, flags);
        const outcome = await outcomeOf(t, flags);
        if (!(outcome instanceof Error)) return outcome;
        t.notMatch(what, 'hints', 'damaged hints are ignored');
        t.match(outcome.message, /[Rr]eplace|remove the member/, `${what}: ${outcome.message}`);
        await t.rejects(verdictOn(directoryOf(flags)), 'verify finds it too');
        fs.rmSync(String(flags['data-dir']), { recursive: true });
        return serving(t, flags);
      }),
    );
    for (const flags of all) {
      await using store = clientOf(flags);
      t.equal((await store.count({ prefix: '/' })).count, written, what);
    }
    await writeAndStop(members);
  }
});

t.test('a single member serves all its writes, or names a remedy that works', async (t) => {
  const [flags] = (await plan(1)) as [Flags];
  let keys = 0;
  let revision = 0;
  const writeAndStop = async (member: Member) => {
    {
      await using store = clientOf(flags);
      const put = await store.put(`/${keys++}/${revision}`, 'value');
      t.ok(put.revision > revision, 'no revision is given out twice');
      ({ revision } = put);
    }
    await member.close();
  };
  await writeAndStop(await serving(t, flags));
  for (const seed of SEEDS) {
    const older = filesOf(flags);
    await writeAndStop(await serving(t, flags));
    const what = `seed ${seed}: ${damage(flags, older, seed)}`;
    let member = await outcomeOf(t, flags);
    const alarms = member instanceof Error ? undefined : await alarmsOf(flags);
    if (member instanceof Error || alarms?.length !== 0) {
      if (member instanceof Error) t.match(member.message, 'keelson repair', what);
      else await member.close();
      await t.rejects(verdictOn(directoryOf(flags)), 'verify finds it too');
      const report = await repair(directoryOf(flags));
      if (report === undefined) {
        fs.rmSync(String(flags['data-dir']), { recursive: true });
        revision = 0;
      }
      if (report?.isComplete !== true) keys = report?.keys ?? 0;
      member = await serving(t, flags);
    }
    {
      await using store = clientOf(flags);
      t.equal((await store.count({ prefix: '/' })).count, keys, what);
    }
    await writeAndStop(member);
  }
});

t.test('verify finds what stops a member whose files are each intact', async (t) => {
  const [own] = await plan(1);
  const [other] = await plan(1);
  const at = (flags: Flags, name: string) => join(directoryOf(flags), name);
  const twin = { ...own, 'data-dir': `${String(own!['data-dir'])}-twin` };
  for (const flags of [own!, other!, twin]) await (await serving(t, flags)).close();
  const check = async (name: string, from: string, cause: RegExp) => {
    const copy = { ...own, 'data-dir': `${String(own!['data-dir'])}-${name}` };
    fs.cpSync(String(own!['data-dir']), copy['data-dir'], { recursive: true });
    fs.rmSync(at(copy, name), { recursive: true, force: true });
    fs.cpSync(from, at(copy, name), { recursive: true });
    await t.rejects(verdictOn(directoryOf(copy)), cause);
    t.match(await outcomeOf(t, copy), cause);
  };
  t.match(await verdictOn(directoryOf(own!)), /^ok/);
  await check('wal', at(other!, 'wal'), /belongs to member/);
  await check('state', at(twin, 'state'), /from different stores/);
  fs.writeFileSync(at(twin, 'rejected'), 'An old copy');
  await check('rejected', at(twin, 'rejected'), /An old copy/);
});
