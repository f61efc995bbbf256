/**
 * Goal: what the README and `docs/` of each release show still works with the current build.
 * Method: the code blocks come from git. Programs and local shell commands run in a copy of
 * `samples/project`. `cli/documented-commands.test.ts` also covers those that cannot run here.
 * A sample that several versions share runs once, under the name of the oldest.
 */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { freePorts } from '../../base/test-support/free-ports';
import { builtPath, packageRoot } from '../../base/node/package-info';
import { programsLayer, savedEntries, tarOf } from '../../testing/images/archive/test-support';
import { findHelm, findKubectl, newestKubectl, run } from '../launch/kubectl';
import { KEELSON, keelson } from '../launch/process-cluster';
import { ALL_RELEASES, whyUnavailable } from './release';
import { scriptsOf, setUpOf } from './samples/commands';
import { distinct, readPages } from './samples/pages';
import { moduleOf, portsOf, promisedOutput } from './samples/programs';

type Files = Record<string, string | Buffer>;

const TIMEOUT_MS = 180_000;
/** The reader's own programs. */
const STUBS = {
  'bin/pytest': '#!/bin/sh\nkubectl get namespaces\n',
  'bin/cargo': '#!/bin/sh\nkubectl get namespaces\n',
  'bin/go': '#!/bin/sh\n"$KUBEBUILDER_ASSETS/kube-apiserver" --help\n',
  'bin/manager': '#!/bin/sh\necho started\nexec sleep 600\n',
  'e2e-tests': '#!/bin/sh\nuntil kubectl logs deployment/operator | grep started; do :; done\n',
  'operator.mjs': `import { spawnSync } from 'node:child_process';
    const kubectl = (line, input) => spawnSync('kubectl', line.split(' '), { input }).status === 0;
    const path = '/api/v1/namespaces/default/configmaps';
    const create = () => kubectl('create -f - --raw ' + path, '{"metadata": {"name": "made"}}');
    while (!kubectl('get --raw ' + path + '/made')) create();
    setInterval(() => {}, 1000);`,
};

/** The blocks of a tutorial depend on each other, so `tutorials.long.test.ts` follows them. */
const pages = readPages().filter(({ path }) => !path.endsWith('/tutorial.md'));

/** The archive of an image that acts as `bin/manager`, if the sample names it. */
function archiveFor(sample: string): Files {
  if (!sample.includes('operator.tar')) return {};
  const layers = [programsLayer(['sh', 'sleep'])];
  const config = { Entrypoint: ['/bin/sh', '-c', STUBS['bin/manager']] };
  const name = 'example.com/operator:latest';
  return { 'operator.tar': tarOf(savedEntries({ name, layers, config })) };
}

/** Loading an image needs the level `isolated`. */
function whyNotLoadable(sample: string): string | false {
  if (!sample.includes('operator.tar')) return false;
  const { status } = spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', 'true']);
  return status !== 0 && 'needs bubblewrap';
}

/** Runs a program in a new project, and stops the clusters that it leaves. Returns its output. */
async function runInProject(t: Test, files: Files, ...command: string[]) {
  const project = fs.mkdtempSync(join(tmpdir(), 'keelson-sample-'));
  fs.cpSync(join(packageRoot(), 'cluster-test/upgrade/samples/project'), project, {
    recursive: true,
  });
  for (const folder of ['bin', 'node_modules', 'tmp']) fs.mkdirSync(join(project, folder));
  fs.symlinkSync(packageRoot(), join(project, 'node_modules', 'keelson'));
  fs.symlinkSync(join(packageRoot(), 'node_modules', 'zod'), join(project, 'node_modules', 'zod'));
  for (const [name, text] of Object.entries({ ...STUBS, ...files })) {
    fs.writeFileSync(join(project, name), text, { mode: 0o755 });
  }
  const programs = [process.execPath, findKubectl(), findHelm(newestKubectl)].map(dirname);
  const PATH = [join(project, 'bin'), ...programs, process.env['PATH']].join(delimiter);
  const folders = { TMPDIR: join(project, 'tmp'), XDG_CACHE_HOME: join(project, 'cache') };
  const env = { PATH, ...folders, NODE: process.execPath, KEELSON };
  const [file = '', ...args] = command;
  const { exitCode, stdout, stderr } = await run(file, args, { cwd: project, env, ms: TIMEOUT_MS });
  for (const name of fs.readdirSync(project)) {
    const dataDir = join(project, name);
    if (fs.existsSync(join(dataDir, 'up.json'))) await keelson(['down', '--data-dir', dataDir]);
  }
  fs.rmSync(project, { recursive: true, force: true });
  t.equal(exitCode, 0, 'it succeeds', { stdout, stderr });
  return stdout;
}

for (const release of ALL_RELEASES) {
  t.test(`${release} has samples`, { skip: whyUnavailable(release) }, (t) => {
    const blocks = pages
      .filter(({ version }) => version === release)
      .flatMap((page) => page.transcripts);
    t.ok(blocks.flatMap(scriptsOf).length >= 5);
    t.end();
  });
}

for (const [where, samples] of distinct(pages, ({ programs }) =>
  programs.length > 0 ? [programs] : [],
)) {
  t.test(`${where}: the programs run`, { skip: whyNotLoadable(samples.join()) }, async (t) => {
    const fixed = portsOf(samples);
    const free = await freePorts(fixed.length);
    const ports = new Map(fixed.map((port, i) => [port, free[i]]));
    const files = Object.fromEntries(samples.map((code, i) => [`${i}.mjs`, moduleOf(code, ports)]));
    const main = builtPath('cluster-test/upgrade/samples/main.ts');
    const all = { ...files, ...archiveFor(samples.join()) };
    const stdout = await runInProject(t, all, process.execPath, main, ...Object.keys(files));
    const promised = samples.flatMap(promisedOutput);
    t.strictSame(
      stdout.split('\n').filter((line) => promised.includes(line)),
      promised,
    );
  });
}

const hasEtcdTools = ['etcdctl', 'jq'].every((name) => !spawnSync(name, ['--help']).error);

for (const [where, script] of distinct(pages, (page) => page.transcripts.flatMap(scriptsOf))) {
  const lacksTools = script.includes('etcdctl') && !hasEtcdTools;
  const skip = lacksTools ? 'needs etcdctl and jq' : whyNotLoadable(script);
  t.test(`${where}: ${script.split('\n')[0]}`, { skip }, async (t) => {
    const whole = `. ./prelude.sh\n${setUpOf(script)}\n${script}`;
    await runInProject(t, archiveFor(script), 'bash', '-c', whole);
  });
}
