/**
 * Damage to what was acknowledged (R63 to R66): every byte of a small log flipped, blocks that read
 * as zeros, files that became shorter, directory entries that a power cut takes back (R62).
 */
import t from 'tap';
import { KeelsonError } from '../../base/error';
import {
  entry,
  hardState,
  LOG_MEMBER as MEMBER,
  LogMachine as Machine,
} from '../test-support/log-machine';
import type { Index } from '../core';
import { judgeTail } from './damage';
import { isZero } from './record';
import { decodeSegmentHeader, scanSegment, SEGMENT_HEADER_BYTES } from './segment';
import type { Wal } from './wal';

const OTHER = '00000000000000a2';

/** How opening a log ends. */
async function outcome(opening: Promise<Wal>): Promise<Wal | KeelsonError> {
  try {
    return await opening;
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'RAFT_LOG_DAMAGED') return error;
    throw error;
  }
}

/** A small log: votes, entries of many sizes, masked zeros. */
async function smallLog(seed: string): Promise<{ machine: Machine; wal: Wal; path: string }> {
  const machine = new Machine(seed, { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.save(wal, [entry(1), entry(2, 1, 0)], hardState(1, 0, MEMBER));
  await machine.save(wal, [entry(3, 1, 700)], hardState(1, 2, MEMBER));
  await machine.save(wal, [{ ...entry(4), data: new Uint8Array(1_500) }], hardState(1, 3, MEMBER));
  await machine.save(wal, [], hardState(2, 3, OTHER));
  await machine.save(wal, [entry(4, 2, 100), entry(5, 2, 30)], hardState(2, 3, OTHER));
  await machine.simulator.runFor(50);
  return { machine, wal, path: machine.path(wal) };
}

t.test(
  'a flipped bit at every byte is detected, and never taken for a torn write (R63)',
  async (t) => {
    const { machine, path } = await smallLog('every byte');
    const bytes = machine.disk.snapshot().get(path)!;
    const header = decodeSegmentHeader(bytes);
    if (!('salt' in header)) throw new Error('no header');
    const options = { limit: bytes.length, keepAbove: Number.POSITIVE_INFINITY };
    const whole = scanSegment(bytes, header, options);
    t.equal(whole.batches.length, 6);
    const found = { rot: 0, suspect: 0, padding: 0 };
    for (let at = SEGMENT_HEADER_BYTES; at < whole.end; at++) {
      const bit = 1 << (at % 8);
      bytes[at]! ^= bit;
      const scan = scanSegment(bytes, header, options);
      const verdict = judgeTail(bytes, header, scan);
      bytes[at]! ^= bit;
      if (scan.badAt === undefined && scan.end === whole.end) found.padding += 1;
      else if (verdict.kind === 'rot' || verdict.kind === 'suspect') found[verdict.kind] += 1;
      else t.fail(`byte ${at}: ${verdict.kind}`);
    }
    t.ok(found.rot > 5_000, `${found.rot} rot`);
    t.ok(found.suspect > 250, `${found.suspect} suspect`);
    t.ok(found.padding < 2_500, `${found.padding} in the zeros after a seal`);
  },
);

t.test('a value that the mask turns into zeros hides no flipped bit (R63)', async (t) => {
  const machine = new Machine('mask', { segmentBytes: 16 * 1024 });
  const wal = await machine.open();
  // Sizes and votes vary the batch's place, up to one that needs a segment of its own.
  for (let index = 1; index <= 40; index++) {
    const term = Math.ceil(index / 2);
    const data = new Uint8Array(1_600 + 450 * index).fill(0xa5, 1_024);
    await machine.save(wal, [{ ...entry(index, term), data }], hardState(term, index - 1));
    const bytes = Uint8Array.from(machine.disk.snapshot().get(machine.path(wal))!);
    const header = decodeSegmentHeader(bytes);
    if (!('salt' in header)) throw new Error('no header');
    const scan = () => scanSegment(bytes, header, { limit: bytes.length, keepAbove: 0 });
    const { start } = scan().batches.findLast(({ records }) => records.length > 0)!;
    bytes[start + 600]! ^= 1;
    t.equal(judgeTail(bytes, header, scan()).kind, 'rot', `${data.length} bytes`);
  }
  machine.powerCut();
  t.equal((await machine.open()).log.lastIndex(), 40);
});

t.test('a flipped bit at every byte of a header is rejected (R64)', async (t) => {
  const { machine, path } = await smallLog('header');
  const bytes = machine.disk.snapshot().get(path)!;
  for (let at = 0; at < SEGMENT_HEADER_BYTES; at++) {
    bytes[at]! ^= 1 << (at % 8);
    if (!('damage' in decodeSegmentHeader(bytes))) t.fail(`byte ${at}`);
    bytes[at]! ^= 1 << (at % 8);
  }
  machine.disk.flip(path, 300, 1);
  t.type(await outcome(machine.open()), KeelsonError);
});

t.test('a truncated file is rejected, wherever it ends (R65)', async (t) => {
  const { machine, path } = await smallLog('shorter');
  const files = machine.disk.snapshot();
  const bytes = files.get(path)!;
  const lengths = [0, 100, SEGMENT_HEADER_BYTES - 1, bytes.length - 1];
  for (let at = SEGMENT_HEADER_BYTES; at < bytes.length; at += 512) lengths.push(at, at + 13);
  for (const length of lengths) {
    machine.disk.restore(new Map([...files, [path, bytes.slice(0, length)]]));
    const opened = await outcome(machine.open());
    if (!(opened instanceof KeelsonError)) t.fail(`${length} bytes: opened`);
    else if (!opened.message.includes(`truncated to ${length} bytes`)) t.fail(opened.message);
  }
  machine.disk.restore(files);
  t.equal(((await outcome(machine.open())) as Wal).log.lastIndex(), 5);
});

t.test('a bad block that reads as zeros does not erase a vote (R65)', async (t) => {
  const machine = new Machine('bad block', { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.save(wal, [entry(1), entry(2)], hardState(1, 0, MEMBER));
  const before = machine.disk.snapshot();
  await machine.save(wal, [entry(3, 1, 5_000)], hardState(7, 0, OTHER));
  const files = machine.disk.snapshot();
  const path = machine.path(wal);
  const old = before.get(path)!;
  const now = files.get(path)!;
  const blocks = [];
  for (let at = 0; at < now.length; at += 4096) {
    if (Buffer.compare(old.subarray(at, at + 4096), now.subarray(at, at + 4096)) !== 0) {
      blocks.push(at);
    }
  }
  t.ok(blocks.length >= 2, `${blocks.length} blocks`);
  for (const block of blocks) {
    const bytes = Uint8Array.from(now);
    // Keep the other batches' sectors in the block: they are not under test.
    for (let at = block; at < block + 4096; at += 512) {
      if (isZero(old, at, at + 512)) bytes.fill(0, at, at + 512);
    }
    machine.disk.restore(new Map([...files, [path, bytes]]));
    const opened = (await outcome(machine.open())) as Wal;
    t.equal(opened.log.lastIndex(), 2, 'it cannot be told from a torn write');
    t.same(opened.log.initialState().hardState, hardState(7, 0, OTHER), 'but the vote is kept');
    machine.powerCut();
    const again = (await outcome(machine.open())) as Wal;
    t.equal(again.log.initialState().hardState?.vote, OTHER, 'durably');
  }
});

t.test('a damaged hard state is never replaced by an older one (R65, R66)', async (t) => {
  const machine = new Machine('amnesia', { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.save(wal, [entry(1)], hardState(1, 0, MEMBER));
  await machine.save(wal, [], hardState(5, 0, OTHER));
  const files = machine.disk.snapshot();
  const path = machine.path(wal);
  const bytes = files.get(path)!;
  const header = decodeSegmentHeader(bytes);
  if (!('salt' in header)) throw new Error('no header');
  const scan = scanSegment(bytes, header, { limit: bytes.length, keepAbove: 0 });
  const last = scan.batches.at(-1)!;
  let count = 0;
  for (let at = last.start; at < scan.end; at += 8) {
    if (isZero(bytes, at, at + 8)) continue;
    machine.disk.restore(files);
    machine.disk.flip(path, at, 0xff);
    const opened = await outcome(machine.open());
    if (opened instanceof KeelsonError) {
      count += 1;
    } else if (opened.log.initialState().hardState?.term !== 5) {
      t.fail(`byte ${at}: the vote of term 5 is forgotten`);
    }
  }
  t.ok(count > 20, `${count} refused`);
});

t.test('rot in the active segment is rejected even if all of it is applied', async (t) => {
  const { machine, path } = await smallLog('active');
  machine.disk.flip(path, SEGMENT_HEADER_BYTES + 5_000, 4);
  const applied = { durableAppliedIndex: 5 as Index, releasedIndex: 5 as Index };
  t.type(
    await outcome(machine.open(applied)),
    KeelsonError,
    'the segment in use holds the last hard state: it is never dropped (4.5 step 4)',
  );
});

t.test('names are durable before the log relies on them (R62)', async (t) => {
  // The names of segments and the spare, as they would be after a cut at each change of the disk.
  for (let at = 0; at < 400; at++) {
    const machine = new Machine(`names ${at}`, { segmentBytes: 12 * 1024 });
    let left = at;
    machine.disk.beforeChange = () => {
      if (left-- === 0) machine.process.kill();
    };
    let last = 0;
    const run = async (): Promise<void> => {
      const wal = await machine.open();
      for (let i = 1; i <= 12; i++) {
        await machine.save(wal, [entry(i, 1, 2_000)], hardState(1, i - 1));
        last = i;
        if (i % 4 === 0) await machine.simulator.runUntilSettled(wal.releaseUpTo((i - 2) as Index));
      }
    };
    const isFinished = await run().then(
      () => true,
      (error: unknown) => {
        if (!/not within/.test(String(error))) throw error;
        return false;
      },
    );
    machine.disk.beforeChange = () => undefined;
    machine.powerCut();
    const opened = await outcome(machine.open());
    if (opened instanceof KeelsonError) t.fail(`cut ${at}: ${opened.message}`);
    else if (opened.log.lastIndex() < last) t.fail(`cut ${at}: lost what was acknowledged`);
    if (isFinished) {
      t.ok(at > 60, `${at} cuts`);
      return;
    }
  }
  t.fail('the run does not end');
});
