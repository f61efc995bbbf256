/** The codec against protobufjs on raft.proto, and against damage (R90, R93). */
import { deepStrictEqual, ok } from 'node:assert';
import t from 'tap';
import { loadProto } from '../../base/test-support/load-proto';
import { copyBytes } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { SeededRandom, type Random } from '../../base/ports/random';
import { MESSAGE_KINDS, simpleConfState, type Entry, type Index, type MemberId } from '../core';
import type { Message, MessageKind, Term } from '../core';
import { RAFT_LIMITS } from '../limits';
import {
  decodeBatch,
  decodeHello,
  encodeApplication,
  encodeBatch,
  encodeHello,
  messageBytes,
  type Hello,
} from './codec';
import { decodeSnapshotFrame, encodeSnapshotFrame, type SnapshotFrame } from './snapshot-codec';

const A = 'ffffffffffffffff' as MemberId;
const B = '8000000000000001' as MemberId;
/** The checksum and two ids. */
const BATCH_HEADER_BYTES = 23;
const MAX = Number.MAX_SAFE_INTEGER;

function number(random: Random): number {
  return random.pick([0, 1, 127, 128, 300, 2 ** 32, 2 ** 32 + 1, MAX, random.below(1000)]);
}

function id(random: Random): MemberId {
  return random.pick([
    A,
    B,
    '0000000000000001',
    '7fffffffffffffff',
    '0020000000000001',
  ]) as MemberId;
}

function makeMessage(kind: MessageKind, random: Random): Message {
  const header = { from: A, to: B, term: number(random) as Term };
  const index = (): Index => number(random) as Index;
  const term = (): Term => number(random) as Term;
  const commit = () => ({ commitIndex: index(), commitTerm: term() });
  const flag = (): boolean => random.below(2) === 1;
  const key = { memberId: id(random), incarnation: number(random), counter: number(random) };
  const data = (): Uint8Array => random.bytes(random.pick([0, 1, 100, 127, 128, 500]));
  const entryKind = (): 'normal' | 'confChange' => random.pick(['normal', 'confChange']);
  switch (kind) {
    case 'preVote':
      return { kind, ...header, lastIndex: index(), lastTerm: term(), ...commit() };
    case 'requestVote':
      return {
        kind,
        ...header,
        lastIndex: index(),
        lastTerm: term(),
        isTransfer: flag(),
        ...commit(),
      };
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return { kind, ...header, isGranted: flag(), ...commit() };
    case 'appendEntries': {
      const prevIndex = random.pick([0, 5, 2 ** 40]) as Index;
      const entries = Array.from({ length: random.below(5) }, (_, i): Entry => ({
        index: (prevIndex + 1 + i) as Index,
        term: term(),
        kind: entryKind(),
        data: data(),
      }));
      return { kind, ...header, prevIndex, prevTerm: term(), entries, commitIndex: index() };
    }
    case 'appendEntriesResponse': {
      const result = random.pick([
        { kind: 'accepted', matchIndex: index() } as const,
        { kind: 'stale' } as const,
        { kind: 'rejected', prevIndex: index(), hintIndex: index(), hintTerm: term() } as const,
      ]);
      return { kind, ...header, result };
    }
    case 'heartbeat':
      return { kind, ...header, commitIndex: index(), readBatch: number(random) };
    case 'heartbeatResponse':
      return { kind, ...header, readBatch: number(random) };
    case 'installSnapshot': {
      const list = (): MemberId[] => Array.from({ length: random.below(3) }, () => id(random));
      const confState = {
        voters: list(),
        votersOutgoing: list(),
        learners: list(),
        learnersNext: list(),
        autoLeave: flag(),
      };
      return { kind, ...header, meta: { index: index(), term: term(), confState } };
    }
    case 'installSnapshotResponse':
      return { kind, ...header, index: index(), isInstalled: flag() };
    case 'timeoutNow':
      return { kind, ...header };
    case 'timeoutNowResponse':
      return { kind, ...header, isCampaigning: flag() };
    case 'readIndex':
      return { kind, ...header, key };
    case 'readIndexResponse':
      return { kind, ...header, key, index: index() };
    case 'propose': {
      const one = { kind: entryKind(), data: data() };
      const more = Array.from({ length: random.below(3) }, () => ({
        kind: entryKind(),
        data: data(),
      }));
      return { kind, ...header, proposals: [one, ...more] };
    }
  }
}

function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, (_key, each: unknown) =>
      each instanceof Uint8Array ? `bytes ${Buffer.from(each).toString('hex')}` : each,
    ),
  );
}

t.test('every kind of message round-trips, and survives reuse of the frame (R90, R94)', (t) => {
  const random = new SeededRandom('codec');
  for (const kind of MESSAGE_KINDS) {
    for (let i = 0; i < 30; i++) {
      const messages = Array.from({ length: 1 + random.below(3) }, () => makeMessage(kind, random));
      const frame = encodeBatch(messages);
      const batch = decodeBatch(frame);
      frame.fill(0xee);
      deepStrictEqual(plain(batch.messages), plain(messages));
      const bound = messages.reduce((sum, each) => sum + messageBytes(each), BATCH_HEADER_BYTES);
      ok(frame.length <= bound, `messageBytes is an upper bound for ${kind}`);
    }
  }
  t.equal(MESSAGE_KINDS.length, 15);
  t.end();
});

t.test('frames match raft.proto byte for byte through protobufjs', (t) => {
  const root = loadProto('raft/transport/raft.proto');
  const Batch = root.lookupType('keelson.raft.Batch');
  const HelloType = root.lookupType('keelson.raft.Hello');
  const random = new SeededRandom('proto');
  for (const kind of MESSAGE_KINDS) {
    for (let i = 0; i < 20; i++) {
      const frame = encodeBatch([makeMessage(kind, random), makeMessage(kind, random)]);
      const again = Batch.encode(Batch.decode(frame)).finish();
      if (Buffer.compare(again, frame) !== 0) t.fail(`${kind} differs`);
    }
  }
  const said = encodeApplication(A, B, Uint8Array.of(1, 2, 3));
  t.equal(Buffer.compare(Batch.encode(Batch.decode(said)).finish(), said), 0);
  t.same(decodeBatch(said), { from: A, to: B, messages: [], application: Buffer.of(1, 2, 3) });
  const hello: Hello = {
    versionMin: 1,
    versionMax: 3,
    clusterId: A,
    memberId: B,
    expectedPeerId: A,
    logId: '0000000000000007',
    incarnation: MAX,
    storeSchema: 2,
    address: '[::1]:2380',
  };
  const frame = encodeHello(hello);
  t.same(decodeHello(frame), hello);
  t.equal(Buffer.compare(HelloType.encode(HelloType.decode(frame)).finish(), frame), 0);
  const decoded = HelloType.toObject(HelloType.decode(frame), { longs: String });
  t.equal(decoded['memberId'], BigInt(`0x${B}`).toString(), 'the id is the number it looks like');
  t.end();
});

t.test('damaged and hostile frames throw only RangeError (R93, N4)', (t) => {
  const random = new SeededRandom('fuzz');
  const reseal = (frame: Uint8Array): void => {
    new DataView(frame.buffer, frame.byteOffset).setUint32(1, crc32(frame.subarray(5)), true);
  };
  let refused = 0;
  let taken = 0;
  const attempt = (frame: Uint8Array): void => {
    try {
      decodeBatch(frame);
      taken += 1;
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      refused += 1;
    }
    try {
      decodeHello(frame);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
  };
  for (let i = 0; i < 6_000; i++) {
    const frame = encodeBatch([makeMessage(random.pick(MESSAGE_KINDS), random)]);
    const damaged = random.below(4) === 0 ? frame.slice(0, random.below(frame.length)) : frame;
    for (let n = random.below(4); n > 0 && damaged.length > 0; n--) {
      damaged[random.below(damaged.length)] = random.below(256);
    }
    // A valid checksum lets the damage reach the decoder.
    if (damaged.length >= 5 && random.below(8) > 0) reseal(damaged);
    attempt(damaged);
  }
  for (let i = 0; i < 2_000; i++) {
    const noise = random.bytes(5 + random.below(60));
    noise[0] = 13;
    reseal(noise);
    attempt(noise);
  }
  t.ok(refused > 2_000 && taken > 500, `${refused} refused, ${taken} taken`);
  const flipped = encodeBatch([makeMessage('heartbeat', random)]);
  flipped[flipped.length - 1]! ^= 1;
  t.throws(() => decodeBatch(flipped), { message: /checksum/ });
  t.throws(() => decodeBatch(new Uint8Array(RAFT_LIMITS.frameBytesMax + 1)), RangeError);
  t.end();
});

t.test('snapshot frames match raft.proto, and damage is a RangeError (R93, N11)', (t) => {
  const root = loadProto('raft/transport/raft.proto');
  const type = root.lookupType('keelson.raft.SnapshotFrame');
  const random = new SeededRandom('frames');
  const frames: SnapshotFrame[] = [
    {
      kind: 'header',
      snapshotId: 'fffffffffffffff1',
      clusterId: '00000000000000c1',
      term: (2 ** 40) as Term,
      meta: {
        index: 9 as Index,
        term: 3 as Term,
        confState: { ...simpleConfState([A]), learners: [B], autoLeave: true },
      },
      state: Uint8Array.of(1, 2, 3),
    },
    { kind: 'chunk', sequence: 0, hash: 0xffff_ffff, payload: random.bytes(300) },
    { kind: 'chunk', sequence: 5, hash: 1, payload: random.bytes(1) },
    { kind: 'trailer', chunkCount: 6, hash: 7 },
    { kind: 'ack', nextSequence: 0 },
    { kind: 'ack', nextSequence: Number.MAX_SAFE_INTEGER },
    { kind: 'end', result: 'complete', reason: '' },
    { kind: 'end', result: 'refused', reason: 'no space' },
  ];
  for (const frame of frames) {
    const bytes = encodeSnapshotFrame(frame);
    t.same(decodeSnapshotFrame(bytes), frame);
    t.ok(Buffer.compare(type.encode(type.decode(bytes)).finish(), bytes) === 0, frame.kind);
  }
  let refused = 0;
  for (let i = 0; i < 4_000; i++) {
    const bytes = copyBytes(encodeSnapshotFrame(random.pick(frames)));
    for (let n = 1 + random.below(3); n > 0; n--)
      bytes[random.below(bytes.length)] = random.below(256);
    if (random.below(4) > 0) {
      new DataView(bytes.buffer).setUint32(1, crc32(bytes.subarray(5)), true);
    }
    try {
      decodeSnapshotFrame(bytes);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      refused += 1;
    }
  }
  t.ok(refused > 1_000, `${refused} refused`);
  t.end();
});
