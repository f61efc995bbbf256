// Runs a job once a second, on any one of the workers: npx pm2 start pm2/worker.mjs -i 4
import { setTimeout as sleep } from 'node:timers/promises';
import { openStore } from 'keelson/store';
import { job } from './job.mjs';

const store = await openStore({ directory: 'data', shared: true });
const state = store.values('/job/');
const now = () => Math.floor(Date.now() / 1000);
await state.update('next', (tick = now()) => tick);

for (;;) {
  await store.locks.request('job', async ({ fence }) => {
    // This also makes up for a tick whose worker was killed.
    for (let tick = await state.get('next'); tick <= now(); tick++) {
      const result = await job(tick);
      const finish = (tx) => {
        tx.set(state, `results/${tick}`, result);
        tx.set(state, 'next', tick + 1);
      };
      await store.transaction(finish, { fence });
    }
  });
  await sleep(1000 - (Date.now() % 1000));
}
