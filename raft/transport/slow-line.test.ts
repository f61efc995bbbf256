/** A line so slow that one snapshot chunk takes longer than the stall timeout (N7, N11). */
import t from 'tap';
import { crc32 } from '../../base/encoding/crc32';
import type { Link } from '../../base/ports/network';
import { Simulator } from '../../base/test-support/simulator';
import { simpleConfState, type Index, type MemberId, type Term } from '../core';
import { decodeSnapshotFrame } from './snapshot-codec';
import { SnapshotInbox } from './snapshot-inbox';
import { DEFAULT_SNAPSHOT_STREAM, type SnapshotSink } from './snapshot-types';

const FROM = '00000000000000a1' as MemberId;
const { stallMs } = DEFAULT_SNAPSHOT_STREAM;

t.test('the receiver sends keepalives only while a chunk is arriving', async (t) => {
  const simulator = new Simulator('slow line');
  const { clock } = simulator.process('receiver');
  const signs: string[] = [];
  const link = {
    receivedBytes: 300,
    send: (frame: Uint8Array): boolean => {
      const decoded = decodeSnapshotFrame(frame);
      const next = decoded.kind === 'ack' ? ` ${String(decoded.nextSequence)}` : '';
      signs.push(decoded.kind + next);
      return true;
    },
    close: () => undefined,
  };
  const done = (): Promise<void> => Promise.resolve();
  const sink: SnapshotSink = { write: done, finish: done, abort: done };
  const receiver = {
    judge: () => Promise.resolve({ kind: 'wanted' as const }),
    open: () => Promise.resolve(sink),
    complete: () => undefined,
  };
  const inbox = new SnapshotInbox(receiver, DEFAULT_SNAPSHOT_STREAM, clock);
  const meta = {
    index: 5 as Index,
    term: 3 as Term,
    confState: simpleConfState([FROM]),
  };
  inbox.onFrame(
    link as unknown as Link,
    { from: FROM },
    {
      kind: 'header',
      snapshotId: '000000000000000a',
      clusterId: '00000000000000c1',
      term: 3 as Term,
      meta,
      state: new Uint8Array(0),
    },
  );
  await simulator.runFor(1);
  t.same(signs.splice(0), ['ack 0']);
  // A chunk of a MiB at 20 KB/s: five times as long as a link may be silent.
  for (let second = 0; second < 50; second++) {
    link.receivedBytes += 20_000;
    await simulator.runFor(1_000);
  }
  t.ok(signs.length >= 15, `${signs.length} signs in 50 s`);
  t.same(new Set(signs.splice(0)), new Set(['ack 0']), 'which acknowledge nothing');
  const payload = new Uint8Array(100);
  const chunk = { kind: 'chunk' as const, sequence: 0, hash: crc32(payload, 0), payload };
  inbox.onFrame(link as unknown as Link, { from: FROM }, chunk);
  await simulator.runFor(stallMs / 2);
  t.ok(signs.splice(0).includes('ack 1'));
  await simulator.runFor(3 * stallMs);
  t.same(signs, [], 'nothing comes, nothing is said: the source may take the link for dead');
  await inbox.close();
});
