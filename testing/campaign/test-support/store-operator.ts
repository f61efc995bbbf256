/**
 * Raises a counter under a lock, and prints each value that it has stored. With the argument
 * `unfenced`, a copy that has lost the lock still writes. With `idle`, it only
 * reads, and with `crash` it does so once. With `registered`, it also has a key with a lease.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connectStore } from '../../../runtime/library/store/connect-store';
import type { Lock } from '../../../store/client';

const store = connectStore(JSON.parse(process.env['KEELSON_STORE'] ?? '') as object);

async function raise(lock: Lock): Promise<void> {
  const { keyValue } = await store.get('/counter');
  const value = String(Number(keyValue?.value ?? 0) + 1);
  const compare = process.argv[2] === 'unfenced' ? [] : [lock.fence];
  const { succeeded } = await store.txn({
    compare,
    success: [{ kind: 'put', key: '/counter', value }],
  });
  if (succeeded) process.stdout.write(`stored ${value}\n`);
}

async function main(): Promise<never> {
  process.stdout.write(`pid ${process.pid}\n`);
  if (process.argv[2] === 'crash')
    throw new Error(`Boom at ${(await store.get('/counter')).revision}`);
  if (process.argv[2] === 'registered') {
    await store.put('/members/a', '', { leaseId: (await store.lease(3)).leaseId });
  }
  for (;;) {
    if (process.argv[2] === 'idle') await store.get('/counter');
    else await store.withLock('/lock', raise, { ttlSeconds: 30 }).catch(() => sleep(200));
    await sleep(50);
  }
}

void main();
