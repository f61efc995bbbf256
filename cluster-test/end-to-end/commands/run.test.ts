/** `keelson run`, as a shell or a test runner in another language uses it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { pollUntil } from '../../../base/test-support/wait';
import { findProcess } from '../../../testing/command/process-table';
import { ProcessTree } from '../../../testing/command/process-tree';
import { LEVELS, testAt } from '../../../testing/images/test-support';

const KEELSON = [process.execPath, builtPath('bin/keelson.ts')];
const skip = !isLongRun && LONG_RUN_ONLY;

/** Starts a program with a temporary folder of its own. Scripts find keelson as `$KEELSON`. */
function start(folder: string, [program = '', ...words]: readonly string[]) {
  const env = {
    ...process.env,
    TMPDIR: folder,
    KEELSON: KEELSON.join(' '),
    KUBERNETES_SERVICE_HOST: 'pod.invalid',
  };
  const child = spawn(program, words, { env });
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code], stderr]) => ({
    code: code as number,
    stderr,
  }));
  const firstLine = async () => String(await once(child.stdout, 'data')).trim();
  return { child, ended, firstLine };
}

const script = (line: string, ...flags: string[]) => [
  ...KEELSON,
  'run',
  ...flags,
  '--',
  'sh',
  '-c',
  line,
];

/** A request as a user without roles. */
const DENIED = `${process.execPath} -e '
  const { findControlTarget } = require("${builtPath('admin/api/target.ts')}");
  const { url, tls } = findControlTarget({ kubeconfig: process.env.KUBECONFIG });
  const headers = { "impersonate-user": "dev" };
  https.get(url + "/api/v1/pods", { ...tls, headers, agent: false }, (response) => response.resume());'`;

t.test('findings from before a reset are printed at the end, and fail the run', async (t) => {
  const folder = t.testdir();
  const line = `${DENIED} && $KEELSON reset >&2 && echo "$($KEELSON findings)$KUBERNETES_SERVICE_HOST"`;
  const run = start(folder, script(line, '--fail-on-findings'));
  t.equal(await run.firstLine(), 'No findings.');
  t.match(await run.ended, {
    code: 1,
    stderr:
      /1 finding, so the run fails.*\n\nrbac-denied: RBAC denied user dev permission to list pods/,
  });
  t.notMatch(readdirSync(folder).join(), 'keelson');
});

t.test(
  'a signal reaches the command while the server runs, and its exit code returns',
  async (t) => {
    const line = `trap '$KEELSON reset && exit 7' TERM; sleep 60 & echo $!; wait`;
    const run = start(t.testdir(), script(line));
    const pid = Number(await run.firstLine());
    run.child.kill('SIGTERM');
    t.same(await run.ended, { code: 7, stderr: '' });
    t.equal(findProcess(pid), undefined);
  },
);

t.test(
  'the command keeps the terminal when its output is piped',
  { skip: skip || (process.platform !== 'linux' && "needs Linux's script command") },
  async (t) => {
    const line = `$KEELSON run -- sh -c ': </dev/tty && echo opened' | cat`;
    const run = start(t.testdir(), ['script', '--quiet', '--command', line, '/dev/null']);
    t.equal(await run.firstLine(), 'opened');
    await run.ended;
  },
);

t.test('a missing command and misplaced flags are clear errors', async (t) => {
  const folder = t.testdir();
  const run = (...words: string[]) => start(folder, [...KEELSON, 'run', ...words]).ended;
  t.same(await run('--', 'keelson-absent'), {
    code: 127,
    stderr: 'keelson: Cannot run "keelson-absent": command not found.\n',
  });
  t.match(await run('true', '--port', '0'), { code: 1, stderr: 'then --, then the command' });
  t.notMatch(readdirSync(folder).join(), 'keelson');
});

/** A Pod that lacks a Secret, and a Service that misses it. */
const CHART = `
{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}},
 spec: {containers: [{name: c, image: i, envFrom: [{secretRef: {name: tls}}]}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: wbe}, ports: [{port: 80}]}}`;

const withChart = (folder: string, line: string, flag: string) =>
  start(folder, script(line, '--workloads', `--manifests=${folder}/chart.yaml`, flag));

t.test('findings about workloads fail a run only by name; a rule counts its Pods', async (t) => {
  const folder = t.testdir({ 'chart.yaml': CHART });
  const run = withChart(folder, '$KEELSON pod-rule add crash --image ngnix', '--fail-on-findings');
  t.equal(await run.firstLine(), '1');
  t.match(await run.ended, {
    code: 0,
    stderr: /^Rule 1 matches no Pod now.*\n\nkeelson: 1 finding\n\nservice-without-pods: /,
  });
});

t.test('a run that fails says what is not Ready', { skip }, async (t) => {
  const folder = t.testdir({ 'chart.yaml': CHART });
  const stderr = /not-ready: Pod default\/web is not Ready: Secret tls is missing/;
  t.match(await withChart(folder, 'exit 3', '--memory').ended, { code: 3, stderr });
  t.match(await withChart(folder, 'true', '--fail-on-findings=all').ended, { code: 1, stderr });
});

t.test('a run warns if it lacks the workloads that it is to judge', { skip }, async (t) => {
  const folder = t.testdir({ 'chart.yaml': CHART });
  const flag = '--fail-on-findings=blocked-drain';
  const stderr = 'needs a server with --workloads';
  t.match(await start(folder, script('true', flag)).ended, { code: 0, stderr });
  t.match(await withChart(folder, `$KEELSON findings ${flag}`, flag).ended, { code: 0 });
});

t.test('other kinds of findings do not fail the run', { skip }, async (t) => {
  const run = start(t.testdir(), script(DENIED, '--fail-on-findings=hot-loop,fight'));
  t.match(await run.ended, { code: 0, stderr: '1 finding\n' });
});

for (const victim of ['keelson', 'its parent']) {
  t.test(`nothing is left when ${victim} is killed`, { skip }, async (t) => {
    const parent = victim === 'keelson' ? [] : ['sh', '-c', '"$@"; true', 'sh'];
    const line = 'sleep 60 & echo $PPID $$ $! "$KEELSON_DATA_DIR"; wait';
    const run = start(t.testdir(), [...parent, ...script(line)]);
    const words = (await run.firstLine()).split(' ');
    const dataDir = words.pop() ?? '';
    const alive = () => words.filter((pid) => findProcess(Number(pid)) !== undefined);
    t.same([alive().length, existsSync(dataDir)], [3, true]);
    run.child.kill('SIGKILL');
    await pollUntil(() => alive().length === 0 && !existsSync(dataDir));
  });
}

t.test('--image is refused where it is unsafe or cannot run', async (t) => {
  const folder = t.testdir();
  const problems = {
    'up --image=a=sh': '--image requires --memory',
    'run --image=a=sh --bind-address=0.0.0.0 -- true': 'requires a loopback --bind-address',
    'run --image=a -- true': 'Expected NAME=COMMAND',
    'run --image=a=sh --image=a=ls -- true': 'a already has a command',
    'run --image=a=./absent -- true': 'absent does not exist',
    'run --image-level=shared -- true': '--image-level requires --image',
  };
  for (const [line, stderr] of Object.entries(problems)) {
    t.match(await start(folder, [...KEELSON, ...line.split(' ')]).ended, { code: 1, stderr }, line);
  }
  t.notMatch(readdirSync(folder).join(), 'keelson');
});

for (const level of LEVELS) {
  testAt(t, level, "a Pod's processes and files end with a killed server", async (t) => {
    const line =
      'trap "" TERM; sleep 600 & mkdir -p /v/a/b; chmod 500 /v/a; touch /v/started; wait';
    const volumeMounts = [{ name: 'v', mountPath: '/v' }];
    const containers = [{ name: 'c', image: 'op', command: ['sh', '-c', line], volumeMounts }];
    const spec = { containers, volumes: [{ name: 'v', emptyDir: {} }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'op' }, spec };
    const folder = t.testdir({ 'pod.json': JSON.stringify(pod) });
    const flags = ['--image=op=sh', `--image-level=${level}`, `--manifests=${folder}/pod.json`];
    const run = start(folder, script('echo up; sleep 600', ...flags));
    await run.firstLine();
    const root = { ...findProcess(run.child.pid!)!, isGroupLeader: false, marker: 'NO_MARKER' };
    const tree = new ProcessTree(root);
    const hasStarted = () => readdirSync(folder, { recursive: true }).join().includes('/started');
    await pollUntil(hasStarted);
    t.ok(tree.members().length > 4);
    run.child.kill('SIGKILL');
    await pollUntil(() => tree.members().length === 0);
    t.notMatch(readdirSync(folder).join(), /keelson-(pods|run)/);
    t.match(await run.ended, { stderr: `at the level "${level}"` });
  });
}

t.test('up stops when its standard input closes', { skip }, async (t) => {
  const folder = t.testdir();
  const flags = ['--memory', '--port=0', '--exit-on-stdin-close', `--data-dir=${folder}`];
  const up = start(folder, [...KEELSON, 'up', ...flags]);
  t.match(await up.firstLine(), 'in memory');
  up.child.stdin.end();
  t.match(await up.ended, { code: 0 });
});
