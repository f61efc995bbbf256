import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const ids = ['a', 'b', 'c'];
const firstPort = 10_000 + (process.pid % 3_000) * 3;
const members = ids.map((id, i) => `${id}=127.0.0.1:${firstPort + i}`);

test('the counter survives a killed leader', { timeout: 60_000 }, async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'counter-'));
  const children = {};
  const start = (id, extra) => {
    const env = { ...process.env, ...extra };
    const args = [id, join(root, id), ...members];
    children[id] = fork(new URL('member.mjs', import.meta.url), args, { env });
    return once(children[id], 'message');
  };
  const kill = (id) => children[id].kill('SIGKILL') && once(children[id], 'exit');
  const ask = async (id, request) => {
    children[id].send(request);
    return (await once(children[id], 'message'))[0];
  };
  t.after(() => Promise.all(ids.map(kill)).then(() => rmSync(root, { recursive: true })));

  await Promise.all(ids.map((id) => start(id, { BOOTSTRAP: '1' })));
  await ask('a', { add: 1 });
  const { value, leader } = await ask('b', { add: 2 });
  assert.equal(value, 3);

  await kill(leader);
  const survivor = ids.find((id) => id !== leader);
  assert.equal((await ask(survivor, { add: 4 })).value, 7);

  await start(leader); // It recovers from its directory, and catches up.
  assert.equal((await ask(leader, {})).value, 7);
});
