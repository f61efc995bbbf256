import { getEventListeners } from 'node:events';
import t from 'tap';
import { whyNotReady } from './readiness';

t.test('repeated checks of a ready command do not accumulate abort listeners', async (t) => {
  const directory = t.testdir();
  const testbed = { directory, adminKubeconfig: '' };
  const options = { cwd: directory, env: process.env, testbed };
  const { signal } = new AbortController();
  const check = () => whyNotReady({ kind: 'command', script: 'false' }, options, signal);
  await check();
  const { length } = getEventListeners(signal, 'abort');
  t.match(await check(), /exited with code 1/);
  t.equal(getEventListeners(signal, 'abort').length, length);
});
