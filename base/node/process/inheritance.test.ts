import { once } from 'node:events';
import t from 'tap';
import { heapFlags, serverArguments, serverVariables, startThread } from './inheritance';

t.test('a server inherits all flags but a debugger on a fixed port', (t) => {
  const kept = (...execArgv: string[]) => serverArguments({ execArgv, argv: ['node', 'main'] });
  for (const flag of ['--inspect', '--inspect-brk', '--inspect=9230', '--inspect-wait=[::1]:90']) {
    t.strictSame(kept('-r', 'agent', flag), ['-r', 'agent', 'main'], flag);
  }
  for (const flags of [
    ['--inspect=0'],
    ['--inspect-brk=::1:0'],
    ['--inspect', '--inspect-port=0'],
  ]) {
    t.strictSame(kept(...flags), [...flags, 'main']);
  }
  const preload = '--require "/a \\" --inspect b/agent.js"';
  t.strictSame(serverVariables({ NODE_OPTIONS: `--inspect ${preload}`, A: '1' }), {
    NODE_OPTIONS: preload,
    A: '1',
  });
  t.strictSame(serverVariables({}), {});
  t.end();
});

t.test('a helper process takes only the limit of the heap', (t) => {
  const env = { NODE_OPTIONS: '--inspect --max_old_space_size=100 -r agent' };
  const execArgv = ['--import=agent', '--max-old-space-size=200'];
  t.strictSame(heapFlags({ env, execArgv }), ['--max_old_space_size=100', execArgv[1]]);
  t.end();
});

t.test("a thread that is given its code loads no runtime of Yarn Plug'n'Play", async (t) => {
  process.versions['pnp'] = '3';
  t.teardown(() => delete process.versions['pnp']);
  const code = "require('node:worker_threads').parentPort.postMessage(process.env.NODE_OPTIONS)";
  t.same(await once(startThread(code, { eval: true }), 'message'), ['']);
});
