/** Signals that Go programs ignore neither end a process of keelson nor open its debugger. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { constants } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { openStore } from '../../../runtime/store-entry';
import { eventually, KEELSON } from '../../launch/process-cluster';

const SIGNALS = ['USR1', 'USR2', 'ALRM', 'VTALRM', 'XCPU', 'XFSZ', 'IO', 'PWR', 'PIPE', 'HUP']
  .concat('PROF')
  .map((name) => `SIG${name}` as NodeJS.Signals)
  .filter((name) => name in constants.signals);

t.test('a member outlives them', async (t) => {
  const client = `http://${await reserveAddress()}`;
  const peer = `http://${await reserveAddress()}`;
  const flags = [
    `--data-dir=${t.testdir()}`,
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ];
  const member = spawn(process.execPath, ['--inspect-port=0', KEELSON, 'etcd', ...flags]);
  t.teardown(() => void member.kill('SIGKILL'));
  const closed = once(member, 'close');
  let log = '';
  member.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await eventually('the member serves', () => log.includes('serving clients'));
  for (const signal of SIGNALS) {
    member.kill(signal);
    t.equal((await fetch(`${client}/health`)).status, 200, signal);
  }
  member.kill('SIGTERM');
  t.same(await closed, [0, null]);
  t.notMatch(log, /debugger/i);
});

t.test('a profiler keeps SIGPROF', (t) => {
  const cwd = t.testdir();
  const script = `
    require(${JSON.stringify(builtPath('base/node/stray-signals.js'))}).ignoreStraySignals();
    (function busy() {
      const before = process.cpuUsage();
      while (process.cpuUsage(before).user < 100_000) for (let i = 0; i < 1e5; i++);
    })();`;
  execFileSync(process.execPath, ['--cpu-prof', '--cpu-prof-name=out', '-e', script], { cwd });
  const { nodes } = JSON.parse(readFileSync(join(cwd, 'out'), 'utf8')) as Profiler.Profile;
  t.ok(nodes.some(({ callFrame }) => callFrame.functionName === 'busy'));
  t.end();
});

t.test('a library leaves them to its host', async (t) => {
  const listeners = () => SIGNALS.map((signal) => process.listenerCount(signal));
  const before = listeners();
  const store = await openStore({ directory: t.testdir() });
  t.same(listeners(), before);
  await store.close();
});
