import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connectStore } from 'keelson/store';
import { startCluster } from 'keelson/testing';

const PROGRAM = fileURLToPath(new URL('book-seat.mjs', import.meta.url));

test('guests who wait for the lock get different seats, although the leader is killed', async (t) => {
  const cluster = await startCluster({ replicas: 3 });
  t.after(() => cluster.stop());
  const store = connectStore({ dataDir: cluster.dataDir });
  t.after(() => store.close());

  const lock = await store.lock('/theater/lock');
  const queue = store.watch(
    { prefix: '/theater/lock/' },
    { startRevision: lock.fencingRevision + 1 },
  );
  const guests = ['ada', 'bob', 'eve'];
  const bookings = Promise.all(
    guests.map((guest) => promisify(execFile)(process.execPath, [PROGRAM, guest, cluster.dataDir])),
  );
  let waiting = 0;
  for await (const { kind } of queue.events()) {
    if (kind === 'put' && ++waiting === guests.length) break;
  }
  await cluster.kill(await cluster.leader());
  await lock.release();
  await bookings;

  const { keyValues } = await store.list({ prefix: '/theater/seats/' });
  assert.deepEqual(keyValues.map(({ value }) => value.toString()).sort(), guests);
});
