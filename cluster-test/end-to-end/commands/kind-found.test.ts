/** Each line of the manual by which a suite that installs its own kind gets the stand-in. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { builtPath, packageRoot } from '../../../base/node/package-info';
import { removeFolder } from '../../../testing/command/remove-folder';

const read = (path: string) => readFileSync(join(packageRoot(), path), 'utf8');
const VERSION = /^kind v0\.\d+\.\d+ keelson/m;

/** Stand-ins that find kind as the real programs do, and print what they would have downloaded. */
const PROGRAMS = {
  keelson: `exec '${process.execPath}' '${builtPath('bin/keelson.ts')}' "$@"`,
  npx: 'exec "$@"',
  go: 'case $* in "env GOBIN") ;; "env GOPATH") echo "$HOME/go:/other" ;; *) echo "real go $*" ;; esac',
  make: 'GOBIN=$PWD/bin go install sigs.k8s.io/kind@v0.31.0 && mv bin/kind bin/kind-1 && bin/kind-1 version',
  pytest: 'test "$1" = --kind-bin && exec "$2" version',
};

function lineFor(subject: string): string {
  const row = read('docs/kubernetes/kind.md')
    .split('\n')
    .find((each) => each.startsWith(`| ${subject}`));
  return /`([^`]+)` \|$/.exec(row ?? '')?.[1] ?? 'false';
}

function shellOf(t: Test) {
  const home = mkdtempSync(join(tmpdir(), "keelson kind's "));
  t.teardown(() => removeFolder(home));
  mkdirSync(join(home, 'programs'));
  for (const [name, script] of Object.entries(PROGRAMS))
    writeFileSync(join(home, 'programs', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const env = {
    HOME: home,
    PATH: `${home}/programs:/usr/bin:/bin`,
    RUNNER_TOOL_CACHE: `${home}/tools`,
    KIND_VERSION: 'v0.31.0',
    NAME: 'suite',
  };
  return async (script: string) =>
    (await promisify(execFile)('sh', ['-ec', script], { env, cwd: home })).stdout;
}

t.test('the stand-in is where each kind of suite looks for its own', async (t) => {
  const sh = shellOf(t);
  const cached = 'tools/kind/v0.31.0/amd64/kind/bin/kind version';
  const checks = {
    'a Makefile': 'bin/kind version',
    '`go install`': ':',
    '`helm/kind-action`': cached,
    "pytest-kind's fixture": ':',
    "pytest-kind's class": '.pytest-kind/suite/kind-v0.31.0 version',
  };
  for (const [subject, check] of Object.entries(checks))
    t.match(await sh(`${lineFor(subject)}\n${check}`), VERSION, subject);

  type Workflow = { jobs: { e2e: { steps: { run?: string }[] } } };
  const { steps } = (parse(read('examples/kind/e2e.yaml')) as Workflow).jobs.e2e;
  const step = steps.find(({ run }) => run?.includes('keelson kind'))?.run;
  t.match(await sh(`rm -r tools\n${step}\n${cached}`), VERSION, 'the example workflow');
});

t.test('go yields the stand-in for kind, and does all else itself', async (t) => {
  const sh = shellOf(t);
  await sh('keelson kind --go --dir a && keelson kind --go --dir b && mkdir tools');
  const go = (words: string) => sh(`PATH=$PWD/a:$PWD/b:$PATH; go ${words}`);
  const isWritten = (path: string) => `&& cmp a/kind ${path}`;
  const outputs = {
    [`install -v sigs.k8s.io/kind/cmd/kind ${isWritten('go/bin/kind')}`]: /^$/,
    'install -tags x sigs.k8s.io/kind@latest "a b"': /^real go install -tags x a b\n$/,
    [`-C tools build -o ../out/k sigs.k8s.io/kind ${isWritten('out/k')}`]: /^$/,
    [`build -mod=mod -o=out sigs.k8s.io/kind ${isWritten('out/kind')}`]: /^$/,
    'run sigs.k8s.io/kind@v0.31.0 version': VERSION,
    'run sigs.k8s.io/kind build node-image v1.34.0 --image n:v1.34.0 2>&1': /nothing is built/,
    'run sigs.k8s.io/kind build node-image ./source 2>&1 || echo failed': /cannot build.*\nfailed/,
    'tool -modfile tools/go.mod kind version': VERSION,
    'run ./cmd sigs.k8s.io/kind': /^real go run .\/cmd sigs.k8s.io\/kind\n$/,
    'list -m sigs.k8s.io/kind': /^real go list -m sigs.k8s.io\/kind\n$/,
    'install sigs.k8s.io/kindle': /^real go/,
    'test kind': /^real go test kind/,
  };
  for (const [words, output] of Object.entries(outputs)) t.match(await go(words), output, words);
  await sh('echo real > go/bin/kind');
  await t.rejects(go('install sigs.k8s.io/kind'), /go\/bin\/kind exists and is not a stand-in/);
  t.equal(await sh('cat go/bin/kind'), 'real\n');
});
