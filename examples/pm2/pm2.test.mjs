import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { openStore } from 'keelson/store';

const PM2 = createRequire(import.meta.url).resolve('pm2/bin/pm2');
const WORKER = fileURLToPath(new URL('worker.mjs', import.meta.url));
const KILLS = Number(process.env.KILLS ?? 6);
const timeout = 60_000 + KILLS * 20_000;

test('four PM2 workers complete each tick once, despite kills', { timeout }, async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'pm2-'));
  // A daemon of its own, which does not check for updates.
  const quiet = { PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const env = { ...process.env, ...quiet, PM2_HOME: join(cwd, 'pm2') };
  const pm2 = (...args) => promisify(execFile)(process.execPath, [PM2, ...args], { cwd, env });
  t.after(() => pm2('kill').finally(() => rmSync(cwd, { recursive: true })));
  const read = (file) => (existsSync(join(cwd, file)) ? readFileSync(join(cwd, file), 'utf8') : '');
  const starts = () => [...read('started.log').matchAll(/(\d+) (\d+)\n/g)];
  const startOfNewTick = async () => {
    const last = Number(starts().at(-1)?.[1] ?? 0);
    while (!(Number(starts().at(-1)?.[1]) > last)) await sleep(20, null, { signal: t.signal });
    return starts().at(-1);
  };

  await pm2('start', WORKER, '-i', '4');
  const killed = new Set();
  while (killed.size < KILLS) {
    const [, , running] = await startOfNewTick();
    await sleep(randomInt(400));
    // In turn: the worker that runs the job, the store's host, and any worker.
    const victims = [
      () => running,
      () => /process (\d+)/.exec(read('data/lock'))?.[1],
      async () => (await pm2('pid', 'worker')).stdout.split('\n')[randomInt(4)],
    ];
    const pid = Number(await victims[killed.size % 3]());
    if (!(pid > 0) || killed.has(pid)) continue;
    process.kill(pid, 'SIGKILL');
    killed.add(pid);
  }
  await startOfNewTick();
  const [, lastTick] = await startOfNewTick();
  await pm2('delete', 'worker');

  const store = await openStore({ directory: join(cwd, 'data') });
  const { keyValues } = await store.list({ prefix: '/job/results/' }).finally(() => store.close());
  const log = starts();
  for (let tick = Number(log[0][1]); tick < Number(lastTick); tick++) {
    const result = keyValues.find(({ key }) => `${key}` === `/job/results/${tick}`);
    assert.equal(result?.version, 1, `tick ${tick} has one result`);
    const workers = log.filter((line) => line[1] === `${tick}`).map((line) => Number(line[2]));
    assert.equal(workers.pop(), Number(result.value), 'it did not start again after that');
    assert.ok(
      workers.every((pid) => killed.has(pid)),
      'it started before only in a worker that was killed',
    );
  }
  t.diagnostic(`${keyValues.length} ticks, ${log.length} starts, ${killed.size} kills`);
});
