/**
 * Runs generated images and Pods under runc and under keelson, with and without subordinate ids.
 * Even seeds run as root, and odd ones as another user.
 * `KEELSON_SEEDS=from..to` chooses other seeds.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath, packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { hexOf, tarOf, type Entries } from '../../../testing/images/archive/test-support';
import { PLATFORM } from '../../../testing/images/archive/platform';
import { caseOf, FIXED_CASES, LARGE_ID, layerOf, type Case } from './cases';
import { judge, type Outcome } from './judge';
import { underRunc } from './under-runc';

const [from = 12, to = isLongRun ? 200 : 36] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
const HERE = 'cluster-test/differential/runc';
/** The ids exist only in the mount namespace. The checkout and Node.js may lie in root's home. */
const AS_USER = `ip link set lo up; cd "$0"; echo "$1:3000000:$2" > ids; mkdir home code node
  chown $1 home; mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
  mount --rbind "$3" code; mount --rbind "$4" node; user=$1; shift 4
  exec setpriv --reuid $user --regid $(id -g $user) --clear-groups env HOME="$0/home" "$@"`;

function writeArchive(cases: readonly Case[], probe: Buffer, file: string): void {
  const entries: Entries = {};
  const manifest = [...new Map(cases.map(({ image }) => [image.name, image])).values()].map(
    (image, index) => {
      const layer = tarOf(layerOf(image, probe));
      const rootfs = { diff_ids: [`sha256:${hexOf(layer)}`] };
      const [os, architecture] = PLATFORM.split('/');
      entries[`${index}.tar`] = layer;
      entries[`${index}.json`] = JSON.stringify({
        os,
        architecture,
        rootfs,
        config: { User: image.user },
      });
      return { Config: `${index}.json`, RepoTags: [image.name], Layers: [`${index}.tar`] };
    },
  );
  fs.writeFileSync(file, tarOf({ ...entries, 'manifest.json': JSON.stringify(manifest) }));
}

async function underKeelson(folder: string, user: string, ids: number) {
  const own = join(folder, `${user}-${ids}`);
  fs.mkdirSync(own);
  const code = packageRoot();
  const node = dirname(dirname(process.execPath));
  const command = [
    join(own, 'node', relative(node, process.execPath)),
    join(own, 'code', relative(code, builtPath(`${HERE}/worker.ts`))),
    folder,
  ];
  const words = ['--mount', '--net', 'sh', '-ec', AS_USER, own, user, String(ids), code, node];
  const options = { env: { PATH: process.env['PATH'] }, maxBuffer: Infinity };
  const { stdout } = await promisify(execFile)('unshare', [...words, ...command], options);
  return JSON.parse(stdout) as Record<string, Outcome>;
}

function hasLargeId({ spec }: Case): boolean {
  return [...(spec.initContainers ?? []), ...spec.containers].some(
    (each) => (each.securityContext?.runAsUser ?? spec.securityContext?.runAsUser) === LARGE_ID,
  );
}

const hasPrograms = spawnSync('sh', ['-c', 'type runc cc newuidmap bwrap ip nft']).status === 0;
const skip = (process.getuid?.() !== 0 || !hasPrograms) && 'needs root, runc, cc and uidmap';

void t.test('a container starts and acts as under runc, or has a finding', { skip }, async (t) => {
  process.umask(0o022);
  const folder = fs.mkdtempSync(join(tmpdir(), 'keelson-test-'));
  t.teardown(() => fs.rmSync(folder, { recursive: true }));
  fs.chmodSync(folder, 0o755);
  execFileSync('cc', [
    '-static',
    '-s',
    '-o',
    join(folder, 'probe'),
    join(packageRoot(), HERE, 'probe.c'),
  ]);
  const probe = fs.readFileSync(join(folder, 'probe'));
  const cases = [
    ...FIXED_CASES,
    ...Array.from({ length: to - from }, (_, at) => caseOf(from + at)),
  ];
  writeArchive(cases, probe, join(folder, 'images.tar'));
  const expected = cases.map((each) => underRunc(each, tarOf(layerOf(each.image, probe)), folder));
  const started = expected.filter(({ failure }) => failure === undefined).length;
  t.ok(started > cases.length / 2, `runc starts ${started} of ${cases.length} Pods`);
  for (const [parity, user] of ['root', 'nobody'].entries()) {
    const own = cases.filter(
      (each) => FIXED_CASES.includes(each) || Number(each.name.at(-1)) % 2 === parity,
    );
    fs.writeFileSync(join(folder, 'cases.json'), JSON.stringify(own));
    const compare = async (ids: number): Promise<void> => {
      const outcomes = await underKeelson(folder, user, ids);
      const total = { compared: 0, explained: 0 };
      for (const each of own) {
        const found = outcomes[each.name]!;
        const verdict = judge(
          each,
          expected[cases.indexOf(each)]!,
          found,
          ids > 0 && !hasLargeId(each),
        );
        total.compared += verdict.compared;
        total.explained += verdict.explained;
        const name = [`${each.name} as ${user} with ${ids} ids`, ...verdict.problems].join('; ');
        t.ok(verdict.problems.length === 0, name, {
          given: JSON.stringify(each),
          findings: found.findings,
        });
      }
      t.comment(`${user} with ${ids} ids: ${JSON.stringify(total)}`);
    };
    await Promise.all([65_536, 0].map(compare));
  }
});

void t.test('only a finding about the same difference excuses it', (t) => {
  const volumes = [
    { name: 'a', emptyDir: {} },
    { name: 'b', secret: { secretName: 'source' } },
  ];
  const volumeMounts = [
    { name: 'b', mountPath: '/v/in' },
    { name: 'a', mountPath: '/v' },
  ];
  const spec = { volumes, containers: [{ name: 'main', volumeMounts }] };
  const passes = (step: string, [runc, keelson]: string[], finding: string, isReal = false) =>
    judge(
      { ...FIXED_CASES.at(-1)!, spec },
      { output: `${step}=${runc}`, findings: [] },
      { output: `${step}=${keelson}`, findings: [finding] },
      isReal,
    ).problems.length === 0;
  const changed = 'false-pass: In a cluster, user 1 could not change /a. Why';
  t.ok(passes('write /a', ['no', 'yes'], changed));
  t.notOk(passes('write /b', ['no', 'yes'], changed), 'another path');
  t.notOk(passes('write /a', ['yes', 'no'], changed), 'another direction');
  t.notOk(passes('write /a', ['yes', 'yes'], changed), 'a false alarm');
  t.notOk(passes('write /a', ['no', 'yes'], changed, true), 'real users');
  t.notOk(passes('write /a', ['no', 'yes'], 'User 1 owns every file of its volumes'));
  const lost = '/a runs without its set-user-ID bit';
  t.ok(passes('/a', ['0:0:0', '1:0:0'], lost));
  t.notOk(passes('/a', ['no', '1:0:0'], lost), 'a program that should not start');
  t.notOk(passes('/a', ['1:0:0', '0:0:0\nid=1:0:0'], lost), 'a gained privilege');
  const owns = 'User 1 owns every file of its volumes';
  t.ok(passes('write /v/key', ['no', 'yes'], owns));
  t.notOk(passes('write /v/in/key', ['no', 'yes'], owns), 'a Secret inside that volume');
  t.end();
});
