/**
 * Damages the files of members, salvages them, and compares the restored store with a twin of the
 * member: whatever the report does not name must be exact. SEED replays one random member.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Level } from 'level';
import t from 'tap';
import { bytesId } from '../../base/encoding/bytes';
import { RealDisk } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import { optimisticPutTxn, type CommandBody } from '../../store/command';
import { isInRange } from '../../store/key-range';
import type { Revision } from '../../store/kv';
import { changeKey, META_KEYS, putMetaCounter, RecordWriter } from '../../store/mvcc';
import {
  damageAtRandom,
  edit,
  ENABLE_AUTH,
  fillAtRandom,
  flip,
  keyOf,
  KEYS,
  leaseOf,
  put,
  remove,
  valueOf,
} from './test-support/salvage-scenarios';
import { MEMBER_ID, MemberCopy, MemberWriter } from './test-support/salvaged-member';
import { unreported, type Salvaged } from './test-support/compare';

const directory = fs.mkdtempSync(join(tmpdir(), 'keelson-salvage-'));
t.teardown(() => fs.rmSync(directory, { recursive: true, force: true }));
let count = 0;
const newMember = (isCompressed = false): Promise<MemberWriter> =>
  MemberWriter.open(join(directory, String(count++)), isCompressed);

/** Finds text in the newest table that has it. */
async function locate(copy: MemberCopy, text: string): Promise<{ path: string; at: number }> {
  const found = (await copy.tables()).map(({ path }) => ({
    path,
    at: fs.readFileSync(path).indexOf(text),
  }));
  return found.findLast(({ at }) => at >= 0)!;
}

async function destroy(copy: MemberCopy, text: string): Promise<void> {
  const { path, at } = await locate(copy, text);
  edit(path, (bytes) => bytes.fill(0, at, at + 4));
}

/** Lets LevelDB merge all tables, as a member does before it has verified them. */
async function mergeUnverified(copy: MemberCopy): Promise<void> {
  fs.mkdirSync(join(copy.level, 'unverified'));
  for (const { path, level } of await copy.tables()) {
    if (level > 0) fs.linkSync(path, join(copy.level, 'unverified', basename(path)));
  }
  const database = new Level(copy.level) as Level & {
    compactRange(start: string, end: string): Promise<void>;
  };
  await database.open();
  await database.compactRange('', '\uffff');
  await database.close();
}

t.test('after random damage, all that the report does not name is exact', async (t) => {
  const given = process.env['SEED'];
  const seeds = given ? [given] : Array.from({ length: isLongRun ? 100 : 2 }, (_, n) => String(n));
  const outcomes = { complete: 0, ranges: 0, all: 0, failed: 0 };
  for (const seed of seeds) {
    const random = new SeededRandom(seed);
    const writer = await newMember(random.below(2) === 0);
    const member = await fillAtRandom(writer, random);
    for (let faults = 0; faults < 12; faults++) {
      const copy = new MemberCopy(writer.root);
      const damage = Array.from({ length: Math.ceil(faults / 8) }, () =>
        damageAtRandom(copy, random),
      );
      const salvaged = await copy.salvage().catch((error: unknown) => {
        if (/No key .* is readable/.test(String(error))) return;
        t.fail(`SEED=${seed}, ${damage.join(', ')}: ${String((error as Error).stack)}`);
      });
      const wrong = salvaged ? unreported(member, salvaged) : [];
      if (faults === 0 && salvaged?.report.isComplete !== true) wrong.push('intact, but partial');
      if (wrong.length > 0) t.fail(`SEED=${seed}, ${damage.join(', ')}: ${wrong.join(' ')}`);
      const isAll = salvaged?.report.ranges.some(({ start, end }) => start.length === 0 && !end);
      if (salvaged === undefined) outcomes.failed += 1;
      else outcomes[salvaged.report.isComplete ? 'complete' : isAll ? 'all' : 'ranges'] += 1;
    }
  }
  t.ok(given ?? outcomes.ranges > 0, JSON.stringify(outcomes));
});

t.test('a member with keys in a deep table, and changes in level 0', async (t) => {
  const writer = await newMember();
  await writer.write(...ENABLE_AUTH, { kind: 'leaseGrant', leaseId: leaseOf(1), ttlSeconds: 60 });
  for (let n = 0; n < KEYS; n++) await writer.write(put(n, `old ${n}`));
  await writer.write(put(5, 'leased', leaseOf(1)));
  await writer.state.indexStore.store();
  await writer.merge();
  const merged = writer.index;
  for (let n = 80; n < KEYS; n++) await writer.write(n % 2 ? remove(n) : put(n, `new ${n}`));
  await writer.state.flush();
  await writer.write(put(1, 'in the log'));
  writer.kill();
  const txn = optimisticPutTxn(keyOf(40), valueOf('swapped'), 42 as Revision);
  const guarded = { ...txn, success: [put(2, 'guarded by 40')] };
  await writer.write(put(3, 'in the WAL'), { kind: 'txn', txn: guarded }, put(4, 'after it'));
  const member = await writer.stop(merged + 1);
  const salvage = async (
    damage: (copy: MemberCopy) => unknown,
    allowAuthOff = false,
  ): Promise<Salvaged> => {
    const copy = new MemberCopy(writer.root);
    await damage(copy);
    const salvaged = await copy.salvage(allowAuthOff);
    t.same(unreported(member, salvaged), []);
    return salvaged;
  };
  const listed = ({ report }: Salvaged, cause = 'unreadable'): number[] =>
    Array.from({ length: KEYS }, (_, n) => n).filter((n) =>
      report.ranges.some((range) => range.cause === cause && isInRange(keyOf(n), range)),
    );
  const deep = async (copy: MemberCopy): Promise<string> => (await locate(copy, '<old 40>')).path;

  const harmless: Record<string, (copy: MemberCopy) => unknown> = {
    'a flipped bit': async (copy) => flip(await deep(copy), 2_000, 3),
    'a damaged footer': async (copy) =>
      edit(await deep(copy), (bytes) => bytes.fill(0, bytes.length - 9)),
    'a damaged manifest': (copy) => flip(copy.files(/^MANIFEST/)[0]!, 60),
    'a truncated manifest': (copy) => fs.truncateSync(copy.files(/^MANIFEST/)[0]!, 100),
    'tables in no order': async (copy) => {
      fs.renameSync(await deep(copy), `${copy.level}/999999.ldb`);
      fs.rmSync(`${copy.level}/CURRENT`);
    },
    'a lost pointer': (copy) => fs.rmSync(join(copy.root, 'state', 'CURRENT-STATE')),
    'a damaged log': (copy) => flip(copy.files(/\.log$/)[0]!, 20),
    'a lost version that was replaced': (copy) => destroy(copy, '<old 100>'),
    'a lost version that the WAL replaces': (copy) => destroy(copy, '<old 3>'),
    'a missing table with a link': async (copy) => {
      const path = await deep(copy);
      fs.mkdirSync(join(copy.level, 'unverified'));
      fs.renameSync(path, join(copy.level, 'unverified', basename(path)));
    },
    'a merge of a flipped bit': async (copy) => {
      const { path, at } = await locate(copy, '<old 40>');
      flip(path, at);
      await mergeUnverified(copy);
    },
  };
  for (const [name, damage] of Object.entries(harmless)) {
    const { report } = await salvage(damage);
    t.match(report, { isComplete: true, revision: member.state.revision() }, name);
  }

  const block = await salvage((copy) => destroy(copy, '<old 40>'));
  t.same(listed(block), [40], 'the stored index names the key, and its neighbours are rescued');
  t.match(block.report, { isComplete: false, damage: [/\.ldb has a bad block/] });
  t.same([block.report.ranges.length, block.report.losses], [1, []]);
  t.notOk(block.keys.has('/k/040'));
  t.match(bytesId(block.keys.get('/k/002')!.value), '<guarded', 'its revision is still compared');
  t.ok(block.report.revision > 1e9, 'clients relist');

  const older = await salvage((copy) => destroy(copy, '<leased>'));
  t.match(bytesId(older.keys.get('/k/005')!.value), '<old 5>', 'an older version is saved');
  t.same([listed(older), older.report.ranges[0]?.savedKeys], [[5], 1], 'and is listed');

  const unnamed = await salvage(async (copy) => {
    await destroy(copy, '<old 40>');
    await destroy(copy, 'index');
  }, true);
  t.equal(listed(unnamed, 'unlocated').length, KEYS, 'without the index the key is unknown');
  t.same(unnamed.report.lostChanges, [{ firstRevision: 42, lastRevision: 42, countMin: 1 }]);
  t.match(
    unnamed.report.losses[0],
    /^Lost .* revision 42: at least 1\. Their keys cannot be named/,
  );

  for (const hasOriginal of [true, false]) {
    const copied = await salvage(async (copy) => {
      await destroy(copy, '<old 40>');
      await mergeUnverified(copy);
      if (!hasOriginal) fs.rmSync(join(copy.level, 'unverified'), { recursive: true });
    });
    t.same([listed(copied), copied.report.ranges.length], [[40], 1], 'a merge of a bad block');
  }

  const noWal = await salvage((copy) => fs.rmSync(join(copy.root, 'wal'), { recursive: true }));
  t.equal(listed(noWal, 'lostWrites').length, KEYS);
  t.match(bytesId(noWal.keys.get('/k/001')!.value), '<in the log>');

  const loseRoot = (copy: MemberCopy): Promise<void> => destroy(copy, 'hash of root');
  await t.rejects(salvage(loseRoot), /open to every client.*--allow-auth-off/);
  const open = await salvage(loseRoot, true);
  t.match(open.report.losses, [/Authentication is OFF/, /Leases may/, /lost.*: 0+1\.$/]);
  t.equal(open.keys.get('/k/005')?.leaseId, leaseOf(1));

  await t.test('a page that the disk cannot read loses only its blocks', async (t) => {
    const copy = new MemberCopy(writer.root);
    const { path, at } = await locate(copy, '<old 40>');
    const eio = (): Promise<never> => Promise.reject(Object.assign(new Error(), { code: 'EIO' }));
    class FailingDisk extends RealDisk {
      override readFile(name: string) {
        return path.endsWith(name) ? eio() : super.readFile(name);
      }
      override async open(...args: Parameters<RealDisk['open']>) {
        const file = await super.open(...args);
        const readAt = file.readAt.bind(file);
        file.readAt = (offset, length) =>
          offset >> 12 === at >> 12 ? eio() : readAt(offset, length);
        return file;
      }
    }
    const salvaged = await copy.salvage(false, new FailingDisk(copy.root));
    t.same(unreported(member, salvaged), []);
    t.ok(listed(salvaged).includes(40) && listed(salvaged).length < 60);
  });
});

t.test('the WAL replaces the tables whose entries it still has', async (t) => {
  for (const isYoung of [true, false]) {
    const writer = await newMember();
    for (let n = 0; n < 20; n++) await writer.write(put(n, `old ${n}`));
    await writer.merge();
    // LevelDB puts a table into level 0 only if level 1 has one.
    await writer.write(put(0, 'level 1'));
    await writer.state.flush();
    await writer.write(put(1, 'new'), remove(2));
    await writer.state.flush();
    const alarm = { kind: 'corrupt', memberId: MEMBER_ID } as const;
    await writer.write({ kind: 'alarm', isRaised: true, alarm }, put(3, 'rejected'));
    const member = await writer.stop(isYoung ? 0 : 21);
    const copy = new MemberCopy(writer.root);
    fs.rmSync(isYoung ? copy.level : (await locate(copy, '<new>')).path, { recursive: true });
    const salvaged = await copy.salvage(false);
    t.same([salvaged.report.isComplete, unreported(member, salvaged)], [true, []]);
    fs.rmSync(copy.root, { recursive: true });
    fs.mkdirSync(copy.root);
    await t.rejects(copy.salvage(), /No key in .* is readable/);
  }
});

t.test('the state hash confirms a guess at one lost change', async (t) => {
  const writer = await newMember();
  for (let n = 0; n < 40; n++) await writer.write(put(n, `old ${n}`));
  await writer.write(remove(20, 30));
  const released = writer.index;
  await writer.write(put(1, 'new'), put(50, 'created'), remove(2));
  await writer.merge();
  const member = await writer.stop(released);
  const salvageWithout = async (...revisions: number[]): Promise<Salvaged> => {
    const copy = new MemberCopy(writer.root);
    const database = new Level<Uint8Array>(copy.level, { keyEncoding: 'view' });
    for (const main of revisions) await database.del(changeKey(main, main === 42 ? 9 : 0));
    await database.close();
    const salvaged = await copy.salvage();
    t.same(unreported(member, salvaged), []);
    return salvaged;
  };
  for (const revision of [43, 44, 45]) t.ok((await salvageWithout(revision)).report.isComplete);
  const lost = async (...revisions: number[]): Promise<unknown> =>
    (await salvageWithout(...revisions)).report.lostChanges.map(Object.values);
  t.same(await lost(42), [[42, 42, 1]], 'a large delete');
  t.same(await lost(7), [[7, 7, 1]], 'a put that the WAL has released');
  t.same(await lost(7, 44), [
    [7, 7, 1],
    [44, 44, 1],
  ]);
  t.same(await lost(43, 44, 45), [], 'the WAL has all three');
});

t.test('the WAL restores the changes that are lost after the stored index', async (t) => {
  const writer = await newMember();
  const txn = (...success: ReturnType<typeof put>[]): CommandBody => {
    return { kind: 'txn', txn: { compare: [], success, failure: [] } };
  };
  const swap = (n: number, revision: number): CommandBody => {
    const guarded = optimisticPutTxn(keyOf(n), valueOf(`swap ${revision}`), revision as Revision);
    return { kind: 'txn', txn: guarded };
  };
  await writer.write({ kind: 'leaseGrant', leaseId: leaseOf(1), ttlSeconds: 60 });
  for (let n = 0; n < 40; n++) await writer.write(put(n, `old ${n}`));
  const released = writer.index - 2;
  await writer.state.indexStore.store();
  await writer.write({ kind: 'openSession', token: 1, sessionsMax: 10 });
  const writeId = { sessionId: writer.index, token: 1, sequence: 1, firstPending: 1 };
  const once = { ...put(9, 'once'), writeId };
  // Revisions 42 to 51.
  await writer.write(put(1, 'same'), put(2, 'leased', leaseOf(1)), put(1, 'same'), once, once);
  await writer.write(swap(3, 4), swap(3, 5), txn(put(50, 'a'), put(51, 'b')), remove(20, 30));
  await writer.write({ kind: 'leaseRevoke', leaseId: leaseOf(1) }, swap(3, 46), put(60, 'c'));
  // Revision 52, after a put that has failed for a reason that the WAL does not show.
  await writer.write(put(61, 'no lease', leaseOf(2)), put(62, 'd'), put(63, 'e'));
  await writer.merge();
  const member = await writer.stop(released);
  const lost = async (...revisions: number[]): Promise<unknown> => {
    const copy = new MemberCopy(writer.root);
    const database = new Level<Uint8Array>(copy.level, { keyEncoding: 'view' });
    for (const main of revisions) {
      await database.del(changeKey(main, { 47: 1, 48: 9 }[main] ?? 0));
    }
    await database.close();
    const salvaged = await copy.salvage();
    t.same(unreported(member, salvaged), []);
    return salvaged.report.isComplete || salvaged.report.lostChanges.map(Object.values);
  };
  t.equal(await lost(42, 43, 44, 45, 46, 47, 48, 49, 50, 51), true);
  t.equal(await lost(45, 46, 50), true, 'in two gaps, after a put that occurs twice');
  t.equal(await lost(47, 49), true, 'a part of a revision, and the end of a lease');
  t.same(await lost(52, 53), [[52, 53, 2]], 'a wrong guess is not used');
});

t.test('a damaged state stores its index when it closes', async (t) => {
  const writer = await newMember();
  for (let n = 0; n < KEYS; n++) await writer.write(put(n, `old ${n}`));
  await writer.merge();
  const level = join(writer.root, 'state', '1');
  for (const name of fs.readdirSync(level).filter((each) => each.endsWith('.ldb'))) {
    const at = fs.readFileSync(join(level, name)).indexOf('<old 100>');
    const file = fs.openSync(join(level, name), 'r+');
    if (at >= 0) fs.writeSync(file, 'lost', at);
    fs.closeSync(file);
  }
  const { checks, ranges, cache } = writer.state;
  cache.close();
  await t.rejects(checks.scrub(() => Promise.resolve()));
  await t.rejects(ranges.get(keyOf(100)), { code: 'STORE_CORRUPT' });
  const before = await ranges.list({ start: keyOf(0), end: keyOf(80) }, {});
  t.equal(before.keyValues.length, 80, 'a list of intact values needs no scan');
  await writer.state.close();
  const member = await writer.stop(writer.index);
  const salvaged = await new MemberCopy(writer.root).salvage();
  t.same(unreported(member, salvaged), []);
  t.match(salvaged.report.ranges, { length: 1, 0: { start: keyOf(100), cause: 'unreadable' } });
});

t.test('an older layout is converted first, and a newer one is refused', async (t) => {
  for (const [layout, message] of [
    [4, /The layout is old/],
    [6, /unsupported layout version 6/],
  ] as const) {
    const writer = await newMember();
    const batch = writer.engine.batch();
    putMetaCounter(new RecordWriter(), batch, META_KEYS.schema, layout);
    await batch.write();
    await writer.merge();
    await writer.stop();
    await t.rejects(new MemberCopy(writer.root).salvage(), message);
  }
});

t.test('a lost position or a vanished key does not go unnoticed', async (t) => {
  for (const isPosition of [true, false]) {
    const writer = await newMember();
    const putAll = (text: string): CommandBody => {
      const success = Array.from({ length: 40 }, (_, n) => put(n, text));
      return { kind: 'txn', txn: { compare: [], success, failure: [] } };
    };
    await writer.write(putAll('old'));
    await writer.merge();
    await writer.write(putAll('new'));
    const batch = writer.engine.batch();
    if (!isPosition) batch.delete(changeKey(3, 3));
    await batch.write();
    await writer.state.flush();
    const member = await writer.stop(1);
    const copy = new MemberCopy(writer.root);
    if (isPosition) await destroy(copy, 'applied');
    for (const log of copy.files(/\.log$/)) fs.truncateSync(log);
    t.same(unreported(member, await copy.salvage()), []);
  }
});
