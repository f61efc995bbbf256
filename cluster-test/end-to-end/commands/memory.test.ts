/** `keelson up --memory` and `keelson reset`, as a shell script uses them. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { runKeelson } from '../../../testing/faults/command';
import { Kubectl } from '../../launch/kubectl';

t.test('a server is started, reset and stopped from the command line', async (t) => {
  const folder = t.testdir({
    'seed.yaml': '{apiVersion: v1, kind: Secret, metadata: {name: seed}}',
    data: { 'keelson-settings.json': '{ "flags": {} }' },
  });
  const dataDir = join(folder, 'data');
  const keelson = (...args: string[]) => runKeelson([...args, '--data-dir', dataDir]);
  const up = ['up', '--memory', '-d', '--port=0', '--data-dir', dataDir];
  const banner = execFileSync(
    process.execPath,
    [
      builtPath('bin/keelson.ts'),
      ...up,
      '--manifests',
      join(folder, 'seed.yaml'),
      '--manifests',
      '-',
    ],
    { input: '{apiVersion: v1, kind: ConfigMap, metadata: {name: piped}}', encoding: 'utf8' },
  );
  const kubeconfig = join(dataDir, 'kubeconfig');
  try {
    t.match(banner, `export KUBECONFIG=${kubeconfig}`);
    t.match(banner, /WARNING: --memory ignores \S+keelson-settings.json/);
    const kubectl = new Kubectl(kubeconfig);
    await kubectl.ok(['get', 'configmap', 'piped']);
    await kubectl.ok(['create', 'secret', 'generic', 'a']);
    const id = (await keelson('reset', '--save')).trim();
    await keelson('reset');
    t.equal((await kubectl.ok(['get', 'secrets', '-o', 'name'])).trim(), 'secret/seed');
    await keelson('reset', '--snapshot', id);
    t.match(await kubectl.ok(['get', 'secrets', '-o', 'name']), 'secret/a\nsecret/seed');
  } finally {
    t.equal(await keelson('down'), 'stopped\n');
  }
  t.notOk(existsSync(kubeconfig));
});

t.test('it does not take the directory or the flags of a durable cluster', async (t) => {
  const up = ['up', '--port=0', '--data-dir', t.testdir({ 'cluster.json': '{}' })];
  await t.rejects(runKeelson([...up, '--memory']), /holds a durable cluster/);
  await t.rejects(runKeelson([...up, '--memory', '--replicas=3']), /cannot be used with/);
  await t.rejects(runKeelson([...up, '--manifests=x']), /requires --memory/);
});
