/** The exit code of a process whose command ends early. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import t from 'tap';

/** Runs `body` as a command. It gets `go`, which resolves once the `closed` pipe has no reader. */
async function run(words: string, body: string, closed?: 'stdout' | 'stderr') {
  const script = `
    const go = new Promise((resolve) => process.stdin.on('end', resolve).resume());
    const turn = () => new Promise(setImmediate);
    require(${JSON.stringify(require.resolve('./early-end'))})
      .runToEnd(${JSON.stringify(words.split(' '))}, async () => { await go; ${body} });`;
  const child = spawn(process.execPath, ['-e', script]);
  if (closed !== undefined) await once(child[closed].destroy(), 'close');
  child.stdin.end();
  const said = text(child[closed === 'stderr' ? 'stdout' : 'stderr']);
  const [exitCode] = (await once(child, 'exit')) as [number];
  return [exitCode, await said];
}

const writesTo = (closed: string, open: string): string =>
  `process.${closed}.write('x'); await turn(); await turn(); process.${open}.write('finished');`;

t.test('a command that waits for nothing fails', async (t) => {
  t.match(await run('kv put', 'await new Promise(() => {});'), [1, /ended before it had finished/]);
  t.same(await run('kv put', ''), [0, '']);
});

t.test('a closed pipe ends only the commands that would print for ever', async (t) => {
  const body = writesTo('stdout', 'stderr');
  const results = await Promise.all([
    run('undelete --yes', body, 'stdout'),
    run('undelete --yes', writesTo('stderr', 'stdout'), 'stderr'),
    run('member add', `${body} throw 'lost';`, 'stdout'),
    run('kv list', body, 'stdout'),
    run('lease keep-alive', body, 'stdout'),
  ]);
  t.same(results, [
    [0, 'finished'],
    [0, 'finished'],
    [1, 'finishedkeelson: lost\n'],
    [0, ''],
    [141, ''],
  ]);
});

t.test('the command names the Node.js that it needs, on an older one', (t) => {
  const script = `Object.defineProperty(process.versions, 'node', { value: '25.9.0' });
    require(${JSON.stringify(require.resolve('../bin/keelson'))});`;
  const result = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  t.match(result, { status: 1, stderr: /needs Node\.js 26 or newer/ });
  t.end();
});
