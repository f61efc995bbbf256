/** The folder that a sample runs in: a copy of `project/`, with the current build installed. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import type { Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { stopCluster } from '../../../supervisor/stop-cluster';
import { programsLayer, savedEntries, tarOf } from '../../../testing/images/archive/test-support';
import { findHelm, findKubectl, newestKubectl, run } from '../../launch/kubectl';
import { KEELSON } from '../../launch/process-cluster';

type Files = Record<string, string | Buffer>;

const TIMEOUT_MS = 180_000;
/** Shorter than the 30 s after which `stopCluster` fails. */
const KILL_AFTER_MS = 20_000;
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

/** The archive of an image that acts as `bin/manager`, if the sample names it. */
export function archiveFor(sample: string): Files {
  if (!sample.includes('operator.tar')) return {};
  const layers = [programsLayer(['sh', 'sleep'])];
  const config = { Entrypoint: ['/bin/sh', '-c', STUBS['bin/manager']] };
  const name = 'example.com/operator:latest';
  return { 'operator.tar': tarOf(savedEntries({ name, layers, config })) };
}

/** Loading an image needs the level `isolated`. */
export function whyNotLoadable(sample: string): string | false {
  if (!sample.includes('operator.tar')) return false;
  const { status } = spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', 'true']);
  return status !== 0 && 'needs bubblewrap';
}

/** Creates a project with these further files. `t` removes it, and stops the clusters in it. */
export function createProject(t: Test, files: Files = {}): string {
  const project = fs.mkdtempSync(join(tmpdir(), 'keelson-sample-'));
  t.teardown(async () => {
    // A link leads to a shared server, and does not count as a directory here.
    for (const entry of fs.readdirSync(project, { withFileTypes: true })) {
      const dataDir = join(project, entry.name);
      if (entry.isDirectory() && fs.existsSync(join(dataDir, 'up.json'))) {
        await stopCluster(dataDir, KILL_AFTER_MS);
      }
    }
    fs.rmSync(project, { recursive: true, force: true });
  });
  fs.cpSync(join(packageRoot(), 'cluster-test/upgrade/samples/project'), project, {
    recursive: true,
  });
  for (const folder of ['bin', 'node_modules', 'tmp']) fs.mkdirSync(join(project, folder));
  fs.symlinkSync(packageRoot(), join(project, 'node_modules', 'keelson'));
  fs.symlinkSync(join(packageRoot(), 'node_modules', 'zod'), join(project, 'node_modules', 'zod'));
  for (const [name, text] of Object.entries({ ...STUBS, ...files })) {
    fs.writeFileSync(join(project, name), text, { mode: 0o755 });
  }
  return project;
}

/** Runs a program that must succeed, and returns its output. */
export async function runIn(t: Test, project: string, ...command: string[]): Promise<string> {
  const programs = [process.execPath, findKubectl(), findHelm(newestKubectl)].map(dirname);
  const PATH = [join(project, 'bin'), ...programs, process.env['PATH']].join(delimiter);
  const folders = { TMPDIR: join(project, 'tmp'), XDG_CACHE_HOME: join(project, 'cache') };
  const env = { PATH, ...folders, NODE: process.execPath, KEELSON };
  const [file = '', ...args] = command;
  const { exitCode, stdout, stderr } = await run(file, args, { cwd: project, env, ms: TIMEOUT_MS });
  t.equal(exitCode, 0, 'it succeeds', { stdout, stderr });
  return stdout;
}
