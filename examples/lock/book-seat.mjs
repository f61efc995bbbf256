// Books the first free seat. Run `npx keelson up --detach`, and then several of these at once:
//   node lock/book-seat.mjs ada & node lock/book-seat.mjs bob
import { connectStore } from 'keelson/store';

const [guest = 'ada', dataDir = '.keelson'] = process.argv.slice(2);
const store = connectStore({ dataDir });

try {
  const seat = await store.withLock('/theater/lock', async (lock) => {
    const taken = new Set();
    for await (const { key } of store.iterate({ prefix: '/theater/seats/' })) {
      taken.add(key.toString());
    }
    let number = 1;
    while (taken.has(`/theater/seats/${number}`)) number++;

    // The fence rejects the write if this process was paused for so long that it lost the lock.
    const { succeeded } = await store.txn({
      compare: [lock.fence],
      success: [{ kind: 'put', key: `/theater/seats/${number}`, value: guest }],
    });
    if (!succeeded) throw new Error('The lock was lost, and no seat was booked');
    return number;
  });
  console.log(`${guest} has seat ${seat}`);
} finally {
  store.close();
}
