/** Sharing an encoding never changes what a peer gets. */
import t from 'tap';
import type { Entry, Message } from '../core';
import { encodeBatch } from './codec';
import { TurnEncoder } from './turn-encoder';

const route = { from: '0123456789abcdef', to: '00000000000000b1', term: 3 };
const entry = (byte: number) =>
  ({ index: 8, term: 3, kind: 'normal', data: new Uint8Array(200).fill(byte) }) as Entry;
const entries = [entry(1)];
const APPEND = {
  ...route,
  kind: 'appendEntries',
  prevIndex: 7,
  prevTerm: 2,
  commitIndex: 6,
  entries,
};
const HEARTBEAT = { ...route, kind: 'heartbeat', commitIndex: 6, readBatch: 4 };
const HISTORY = { term: 3, isLeader: true, commitIndex: 6, commitTerm: 2, starts: [] } as never;

const batch = (...messages: object[]) => messages as Message[];
const toOther = (messages: Message[]) =>
  batch(...messages.map((each) => ({ ...each, to: 'fedcba9876543210' })));

t.test('a second peer gets the bytes that it would get alone (N4)', (t) => {
  const batches = [
    {},
    { term: 4 },
    { prevIndex: 6 },
    { prevTerm: 1 },
    { commitIndex: 7 },
    { entries: [] },
    { entries: [entry(2)] },
    { entries: [...entries, entry(2)] },
  ].map((change) => batch({ ...APPEND, ...change }));
  for (const change of [{}, { commitIndex: 5 }, { readBatch: 5 }, { isQuiet: true }]) {
    batches.push(batch({ ...HEARTBEAT, ...change }), batch({ ...HEARTBEAT, ...change }, APPEND));
  }
  type Call = Parameters<typeof encodeBatch>;
  const calls = batches.flatMap((each): Call[] => [
    [each, 7],
    [each, 8],
    [each, 7, HISTORY],
  ]);
  const wrong = calls.flatMap((first) =>
    calls.filter(([messages, ...rest]) => {
      const encoder = new TurnEncoder();
      const frames = [encoder.encode(...first), encoder.encode(toOther([...messages]), ...rest)];
      const alone = [encodeBatch(...first), encodeBatch(toOther([...messages]), ...rest)];
      return !Buffer.concat(frames).equals(Buffer.concat(alone));
    }),
  );
  t.same(wrong, []);
  t.end();
});

t.test('the entries of an append are read once for all peers', (t) => {
  let reads = 0;
  const counted = Object.defineProperty(entry(1), 'data', { get: () => (reads++, entry(1).data) });
  const messages = batch({ ...APPEND, entries: [counted] });
  const encoder = new TurnEncoder();
  encoder.encode(messages);
  const readsOfOne = reads;
  encoder.encode(toOther(messages));
  t.equal(reads, readsOfOne);
  t.end();
});
