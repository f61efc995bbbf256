/** Mounts under the commands that run members. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { builtPath } from '../../../../base/node/package-info';
import { freePorts, reserveAddress } from '../../../../base/test-support/free-ports';
import { pollUntil } from '../../../../base/test-support/wait';
import { initCluster } from '../../../../setup/machines/init';
import { readUpFile } from '../../../../setup/connect/up-file';
import { newDirectory, Volume } from './volumes';

/** Resolves once the command has printed `ready`. */
async function start(t: Test, args: readonly string[], ready: RegExp) {
  const child = spawn(process.execPath, [builtPath('bin/keelson.ts'), ...args]);
  t.teardown(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  }
  const closed = once(child, 'close');
  const printed = (pattern: RegExp): Promise<void> => pollUntil(() => pattern.test(output));
  await printed(ready);
  const checkLoss = async (path: string): Promise<void> => {
    t.same(await closed, [1, null]);
    t.match(output, `The directory ${path}`);
    t.notMatch(output, '/proc/');
  };
  return { child, closed, printed, checkLoss };
}

void t.test('keelson etcd stops, also at SIGTERM, and has its keys afterwards', async (t) => {
  const dataDir = newDirectory();
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const args = [
    'etcd',
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const put = async (): Promise<unknown> => {
    const body = JSON.stringify({ key: btoa('key'), value: btoa('value'), prev_kv: true });
    return (await fetch(`${client}/v3/kv/put`, { method: 'POST', body })).json();
  };
  for (const isTerminated of [false, true]) {
    const member = await start(t, args, /serving clients/);
    const volume = new Volume(dataDir);
    const response = await put();
    if (isTerminated) t.match(response, { prev_kv: { version: '1' } });
    volume.mountOver(dataDir);
    if (isTerminated) member.child.kill('SIGTERM');
    await member.checkLoss(join(dataDir, 'keelson'));
    volume.checkUnchanged(t);
  }
});

void t.test('keelson up restarts no replica in another directory', async (t) => {
  const dataDir = newDirectory();
  const args = ['up', `--data-dir=${dataDir}`, '--replicas=1', '--apiservers=0'];
  const up = await start(t, args, /Ready in/);
  const [replica] = readUpFile(join(dataDir, 'up.json'))?.processes ?? [];
  const volume = new Volume(dataDir);
  // So that it finds the mount and the exit of its child together.
  up.child.kill('SIGSTOP');
  process.kill(replica?.pid as number, 'SIGKILL');
  volume.mountOver(dataDir);
  up.child.kill('SIGCONT');
  await up.checkLoss(dataDir);
  volume.checkUnchanged(t);

  const again = await start(t, args, /Ready in/);
  const member = new Volume(join(dataDir, 'replica-1'));
  member.mountOver(join(dataDir, 'replica-1'));
  await again.printed(/replica-1 exited and will not be restarted: The directory .* was replaced/);
  again.child.kill('SIGTERM');
  await again.closed;
  member.checkUnchanged(t);
});

void t.test('keelson serve stops', async (t) => {
  const admin = newDirectory();
  await initCluster({ dataDir: admin, members: [{ name: 'a', address: await reserveAddress() }] });
  const bundle = join(admin, 'bundles', 'a');
  for (const target of [bundle, join(bundle, 'a')]) {
    const args = ['serve', `--data-dir=${bundle}`, '--apiservers=0'];
    const serve = await start(t, args, /ready.*process=serve|serve.*ready/);
    t.ok(fs.existsSync(join(bundle, 'a', 'member.json')));
    const volume = new Volume(target);
    volume.mountOver(target);
    await serve.checkLoss(bundle);
    volume.checkUnchanged(t);
  }
});
