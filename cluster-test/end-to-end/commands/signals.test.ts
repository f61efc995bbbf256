/** Signals that Go programs ignore neither end a process of keelson nor open its debugger. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { constants } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { hangFile } from '../../../base/test-support/hang-file';
import { newAuthority } from '../../../runtime/replica/test-support/real-members';
import { openStore } from '../../../runtime/store-entry';
import { eventually, KEELSON } from '../../launch/process-cluster';

const SIGNALS = ['USR1', 'USR2', 'ALRM', 'VTALRM', 'XCPU', 'XFSZ', 'IO', 'PWR', 'PIPE', 'HUP']
  .concat('PROF')
  .map((name) => `SIG${name}` as NodeJS.Signals)
  .filter((name) => name in constants.signals);

async function startMember(t: Test, dataDir: string, ...more: readonly string[]) {
  const client = `http://${await reserveAddress()}`;
  const peer = `http://${await reserveAddress()}`;
  const flags = [
    `--data-dir=${dataDir}`,
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    ...more,
  ];
  const member = spawn(process.execPath, ['--inspect-port=0', KEELSON, 'etcd', ...flags]);
  t.teardown(() => void member.kill('SIGKILL'));
  const closed = once(member, 'close');
  let log = '';
  member.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await eventually('the member serves', () => log.includes('serving clients'));
  return { member, client, closed, log: () => log };
}

t.test('a member outlives them', async (t) => {
  const { member, client, closed, log } = await startMember(t, t.testdir());
  for (const signal of SIGNALS) {
    member.kill(signal);
    t.equal((await fetch(`${client}/health`)).status, 200, signal);
  }
  member.kill('SIGTERM');
  t.same(await closed, [0, null]);
  t.notMatch(log(), /debugger/i);
});

t.test('a member whose file call hangs serves, and stops', async (t) => {
  const directory = t.testdir();
  const { cert, key } = await (await newAuthority(directory, 'peers'))('peer');
  const flags = [`--peer-cert-file=${cert}`, `--peer-key-file=${key}`];
  const { member, client, closed, log } = await startMember(t, join(directory, 'data'), ...flags);
  const release = await hangFile(key);
  t.equal((await fetch(`${client}/health`)).status, 200);
  member.kill('SIGTERM');
  t.same(await closed, [0, null]);
  t.match(log(), /stopped.*\n.*a file operation has not returned/);
  await release();
});

t.test('a profiler keeps SIGPROF', (t) => {
  const cwd = t.testdir();
  const script = `
    require(${JSON.stringify(builtPath('base/node/process/stray-signals.js'))}).ignoreStraySignals();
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
