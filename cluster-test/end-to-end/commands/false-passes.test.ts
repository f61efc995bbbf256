/** What would differ on a cluster reaches the end of a run, and little of the caller its Pods. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, readlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { removeFolder } from '../../../testing/command/remove-folder';
import { testAt } from '../../../testing/images/test-support';
import { installKind } from '../../../testing/kind/test-support';
import { findKubectl } from '../../launch/kubectl';

const POD = JSON.stringify({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'reader' },
  spec: {
    restartPolicy: 'Never',
    securityContext: { runAsUser: 1000 },
    containers: [
      {
        name: 'c',
        image: 'sh',
        command: ['sh', '-c', 'cat /v/k; umask; ls -l /proc/self/fd/'],
        resources: { limits: { cpu: '1' } },
        volumeMounts: [{ name: 'v', mountPath: '/v' }],
      },
    ],
    volumes: [{ name: 'v', secret: { secretName: 's', defaultMode: 0o400 } }],
  },
});
/** A script that ends as suites do, by deleting what it has made. */
const SUITE = `"$KUBECTL" create secret generic s --from-literal=k=v >&2
  echo "$POD" | "$KUBECTL" create -f - >&2
  "$KUBECTL" wait pod/reader '--for=jsonpath={.status.phase}=Succeeded' --timeout=60s >&2
  "$KUBECTL" logs reader; "$KUBECTL" delete --raw /api/v1/namespaces/default/events > /dev/null`;
const FINDINGS =
  /false-pass: Pod default\/reader: In a cluster, user 1000 could not read k .*\n\nlimitation: .*resources.limits/;

const home = mkdtempSync(join(tmpdir(), 'keelson-test-'));
t.teardown(() => removeFolder(home));

/** The shell has a private umask, a token, and a lock as `flock` takes it. */
function shell(script: string, ...args: string[]) {
  const env = { PATH: process.env['PATH'], HOME: home, KUBECTL: findKubectl(), POD, TOKEN: 'x' };
  const words = ['-ec', `umask 077; exec 200> lock; ${script}`, ...args];
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    execFile('bash', words, { env, cwd: home }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

testAt(t, 'isolated', 'run prints the differences, and fails on a false pass', async (t) => {
  const keelson = [process.execPath, builtPath('bin/keelson.ts')];
  const line = `${SUITE}; "$0" "$1" reset; "$0" "$1" findings`;
  const run = (flag: string) =>
    shell(`exec "$0" "$1" run --image sh=sh ${flag} -- sh -ec "$2" "$0" "$1"`, ...keelson, line);
  const passed = await run('--fail-on-findings=none');
  t.match(passed, { code: 0, stdout: /^v0022\n.*No findings/s, stderr: FINDINGS });
  t.notMatch(passed.stdout, '/lock');
  t.match(await run(''), { code: 1, stderr: /2 findings, so the run fails .*findings=none/ });
});

testAt(
  t,
  'isolated',
  'so does kind delete, whose server holds nothing of its caller',
  async (t) => {
    const flags = `--dir ${home}/bin --image sh=sh --fail-on-findings`;
    const { attempt, serverPid } = await installKind(home, flags);
    t.teardown(() => attempt('delete cluster'));
    t.match(await shell(`bin/kind create cluster; ${SUITE}`), { code: 0, stdout: /^v0022/ });
    const server = `/proc/${serverPid('kind')}`;
    t.equal(readlinkSync(`${server}/cwd`), '/');
    t.notMatch(readFileSync(`${server}/environ`, 'utf8'), 'TOKEN=');
    t.equal(readlinkSync(`${server}/fd/200`), '/dev/null');
    t.match(await attempt('delete cluster -q'), { code: 1, stderr: FINDINGS });
    t.match(await attempt('get clusters'), { code: 0, stdout: /^$/ });
  },
);
