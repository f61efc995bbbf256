/**
 * A client applies a progress response to every watch that it believes open, and resumes after it.
 * These tests drive the `Watch` service, which gRPC and the JSON gateway share, through a call that
 * is congested on command, and compare the exact order of its responses (S34, S36).
 */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import { MemoryEngine } from '../engine';
import type { Revision } from '../kv';
import { openLocalStore } from '../replica';
import { SERVED } from '../test-support/etcd-member';
import type { Access } from './access';
import type { Call } from './grpc';
import { Watch, type Given } from './proto';
import type { ServedMember } from './served-member';
import type { WatchResponse } from './services/stream-watch';
import { watchCalls } from './services/watch-calls';

/** Shows a response as its watch's number, or `all`, and what it says. */
function shown(response: Given<WatchResponse>): string {
  const { watchId = '', header, created, canceled, compactRevision, events = [] } = response;
  const watch = watchId.startsWith('f') ? 'all' : Number(watchId);
  if (created === true) return `${watch} created`;
  if (canceled === true) return `${watch} ${compactRevision ? 'compacted' : 'canceled'}`;
  const revisions = events.map(({ kv }) => kv?.modRevision).join();
  return events.length > 0
    ? `${watch} events ${revisions}`
    : `${watch} progress ${header?.revision}`;
}

async function openStream(t: Test) {
  const clock = new ManualClock();
  const random = new SeededRandom('progress');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random, ...SERVED });
  t.teardown(() => local.close());
  const { kv } = local;
  const seen: string[] = [];
  const rights = { mayRead: true };
  const call = {
    metadata: {},
    isCongested: false,
    admits: (): boolean => !call.isCongested,
    send: (response: Given<WatchResponse>) => void seen.push(shown(response)),
    end: () => void seen.push('end'),
  };
  const health = { hasLeader: () => true, onChange: () => () => undefined };
  const member = { store: kv, ...SERVED, health, term: () => 1 } as unknown as ServedMember;
  const user = {
    verify: () => undefined,
    mayRead: () => true,
    lastingReader: () => () => (rights.mayRead ? undefined : 'permissionDenied'),
  };
  const [service] = watchCalls(member, {
    untappedStoreOf: () => user,
    tapOf: () => undefined,
  } as unknown as Access);
  const receiver = service!.open(call as unknown as Call<object>);
  const { request } = Watch.watch;
  /** Resolves once the store, which does no I/O, has done all that it can. */
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const send = async (message: Parameters<typeof request.encode>[0]): Promise<void> => {
    await receiver.receive(request.decode(request.encode(message)));
    await settle();
  };
  return {
    local,
    clock,
    call,
    rights,
    settle,
    send,
    /** The responses since the last call. */
    taken: () => seen.splice(0),
    watch: (key: string, startRevision: number, progressNotify = false) =>
      send({
        createRequest: { key: utf8(key), startRevision: startRevision as Revision, progressNotify },
      }),
    put: async (key: string): Promise<void> => {
      const { keyValue } = await kv.get(utf8(key));
      await kv.optimisticPut(utf8(key), utf8('v'), keyValue?.modRevision ?? (0 as Revision));
      await settle();
    },
    drain: async (): Promise<void> => {
      call.isCongested = false;
      receiver.drained();
      await settle();
    },
  };
}

/** A stream whose only watch has missed revisions 2 to 4, with a progress request pending. */
async function lagging(t: Test) {
  const stream = await openStream(t);
  await stream.watch('a', 2);
  stream.call.isCongested = true;
  for (let i = 0; i < 3; i++) await stream.put('a');
  await stream.send({ progressRequest: {} });
  t.strictSame(stream.taken(), ['0 created']);
  return stream;
}

t.test('a lagging watch gets its events before the progress (S34)', async (t) => {
  const stream = await lagging(t);
  await stream.drain();
  t.strictSame(stream.taken(), ['0 events 2,3,4', 'all progress 4']);
});

t.test('a compacted watch ends before the progress that it held back (S34)', async (t) => {
  const stream = await lagging(t);
  await stream.local.kv.compact(4 as Revision);
  await stream.settle();
  t.strictSame(stream.taken(), ['0 compacted', 'all progress 4']);
});

t.test('a watch that loses its permission ends before that progress (S34)', async (t) => {
  const stream = await lagging(t);
  stream.rights.mayRead = false;
  await stream.drain();
  t.strictSame(stream.taken(), ['0 canceled', 'all progress 4']);
});

t.test('a watch that its client cancels ends before that progress (S34)', async (t) => {
  const stream = await lagging(t);
  await stream.send({ cancelRequest: {} });
  t.strictSame(stream.taken(), ['0 canceled', 'all progress 4']);
});

t.test('a member that stops reports no progress to a lagging watch (S34)', async (t) => {
  const stream = await lagging(t);
  await stream.local.close();
  t.strictSame(stream.taken(), ['end']);
});

t.test('progress that a compacted watch held back is not below later events (S34)', async (t) => {
  const stream = await lagging(t);
  stream.call.isCongested = false;
  await stream.watch('b', 0);
  await stream.put('b');
  await stream.local.kv.compact(4 as Revision);
  await stream.settle();
  t.strictSame(stream.taken(), ['1 created', '1 events 5', '0 compacted', 'all progress 5']);
});

t.test('a watch from a future revision holds back progress below its start (S36)', async (t) => {
  for (const order of ['watch first', 'request first']) {
    const stream = await openStream(t);
    await stream.watch('a', 0);
    stream.call.isCongested = true;
    if (order === 'request first') await stream.send({ progressRequest: {} });
    await stream.watch('b', 4);
    if (order === 'watch first') await stream.send({ progressRequest: {} });
    await stream.drain();
    await stream.put('a');
    t.strictSame(stream.taken(), ['0 created', '1 created', '0 events 2'], order);
    await stream.put('b');
    t.strictSame(stream.taken(), ['all progress 3'], 'a client resumes at 4, as it asked');
  }
});

t.test('periodic progress skips only the watch from a future revision (S36)', async (t) => {
  const stream = await openStream(t);
  await stream.watch('a', 0, true);
  await stream.watch('b', 3, true);
  stream.clock.advance(11 * 60_000);
  t.strictSame(stream.taken(), ['0 created', '1 created', '0 progress 1']);
});
