// Pays each order once. Several copies run, and the elected one does the work.
// With the argument `fixed`, it survives every fault.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectStore } from 'keelson/store';

const store = connectStore(JSON.parse(process.env.KEELSON_STORE));
const pay = process.argv[2] === 'fixed' ? payAtomically : payInTwoSteps;

async function payInTwoSteps(order) {
  await store.put(`/payments/${randomUUID()}`, order.value);
  await store.delete({ key: order.key });
}

async function payAtomically(order, leadership) {
  await store.txn({
    compare: [leadership.fence, { key: order.key, modRevision: order.modRevision }],
    success: [
      { kind: 'put', key: `/payments/${randomUUID()}`, value: order.value },
      { kind: 'deleteRange', key: order.key },
    ],
  });
}

for (;;) {
  try {
    await using leadership = await store.election('/payer').campaign('', { ttlSeconds: 5 });
    console.log('leading');
    while (!leadership.signal.aborted) {
      const { keyValues } = await store.list({ prefix: '/orders/' });
      for (const order of keyValues) await pay(order, leadership);
      await sleep(100);
    }
  } catch (error) {
    console.log(error.code);
    await sleep(200);
  }
}
