/**
 * Runs a case under runc, with the volumes that a kubelet would prepare and the specification that
 * containerd would write. It shares no code with keelson's runtime, and GNU tar unpacks the image.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import type { Container, Volume, VolumeMount } from '../../../apiserver/controllers';
import { USERS, type Case } from './cases';
import type { Outcome } from './judge';

const DEFAULT_CAPABILITIES = `CHOWN DAC_OVERRIDE FSETID FOWNER MKNOD NET_RAW SETGID SETUID SETFCAP
  SETPCAP NET_BIND_SERVICE SYS_CHROOT KILL AUDIT_WRITE`.split(/\s+/);

/** Needs root, and the umask 022. */
export function underRunc(given: Case, layer: Buffer, parent: string): Outcome {
  using scratch = fs.mkdtempDisposableSync(join(parent, 'runc-'));
  const folder = scratch.path;
  const { volumes = [], initContainers = [], containers } = given.spec;
  for (const volume of volumes) setUpVolume(volume, given, join(folder, volume.name));
  makeFolder(join(folder, 'shm'), 0o1777);
  for (const name of ['hosts', 'resolv.conf']) fs.writeFileSync(join(folder, name), '');
  let output = '';
  for (const container of [...initContainers, ...containers]) {
    const bundle = join(folder, container.name);
    fs.mkdirSync(join(bundle, 'root'), { recursive: true });
    execFileSync(
      'tar',
      ['-xpC', join(bundle, 'root'), '--numeric-owner', '--xattrs', '--xattrs-include=*'],
      { input: layer },
    );
    fs.writeFileSync(join(bundle, 'config.json'), JSON.stringify(specOf(given, container, folder)));
    const words = ['--root', join(folder, 'state'), 'run', '--bundle', bundle, basename(folder)];
    const { error, status, stdout, stderr } = spawnSync('runc', words, {
      encoding: 'utf8',
      timeout: 60_000,
    });
    if (error !== undefined) throw error;
    if (status !== 0) return { failure: stderr, output: stdout, findings: [] };
    output = stdout;
  }
  return { output, findings: [] };
}

function makeFolder(path: string, mode: number): void {
  fs.mkdirSync(path);
  fs.chmodSync(path, mode);
}

/** k8s: `pkg/volume`. A folder with the mode of a new tmpfs stands for one. */
function setUpVolume(
  { name, emptyDir, secret, configMap }: Volume,
  { spec }: Case,
  at: string,
): void {
  makeFolder(at, secret || emptyDir?.medium === 'Memory' ? 0o1777 : 0o777);
  const source = secret ?? configMap;
  if (source !== undefined) {
    const mounts = spec.containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
    const own = mounts.find((each) => each.name === name)?.mountPath ?? '';
    const nested = mounts
      .map((each) => each.mountPath)
      .filter((each) => each.startsWith(`${own}/`));
    for (const path of nested) {
      if (!nested.some((outer) => path.startsWith(`${outer}/`)))
        fs.mkdirSync(at + path.slice(own.length), { recursive: true });
    }
    fs.mkdirSync(join(at, '..1'));
    fs.writeFileSync(join(at, '..1/key'), 'value', { mode: source.defaultMode ?? 0o644 });
    fs.symlinkSync('..1', join(at, '..data'));
    fs.symlinkSync('..data/key', join(at, 'key'));
  }
  const { fsGroup } = spec.securityContext ?? {};
  if (fsGroup !== undefined) giveToGroup(at, fsGroup, source ? 0o440 : 0o660);
}

function giveToGroup(path: string, gid: number, mask: number): void {
  const stats = fs.lstatSync(path);
  fs.lchownSync(path, 0, gid);
  if (stats.isFile()) fs.chmodSync(path, stats.mode | mask);
  if (!stats.isDirectory()) return;
  fs.chmodSync(path, stats.mode | mask | 0o2110);
  for (const name of fs.readdirSync(path)) giveToGroup(join(path, name), gid, mask);
}

/** k8s: a missing `subPath` gets the mode of its volume. */
function sourceOf({ name, subPath = '' }: VolumeMount, folder: string): string {
  let path = join(folder, name);
  const { mode } = fs.statSync(path);
  for (const part of subPath.split('/')) {
    path = join(path, part);
    if (!fs.existsSync(path)) makeFolder(path, mode);
  }
  return fs.realpathSync(path);
}

function processOf({ image, spec }: Case, container: Container): object {
  const pod = spec.securityContext ?? {};
  const own = container.securityContext ?? {};
  // k8s: the kubelet passes on the image's user without its group.
  const [named] = String(own.runAsUser ?? pod.runAsUser ?? (image.user || 0)).split(':');
  const account = USERS.find(({ name, uid }) => named === name || named === String(uid));
  const gid = pod.runAsGroup ?? account?.gid ?? 0;
  const merged = account?.name === 'app' && pod.supplementalGroupsPolicy !== 'Strict' ? [50] : [];
  const groups = [gid, merged, pod.fsGroup ?? [], pod.supplementalGroups ?? []].flat();
  const { add = [], drop = [] } = own.capabilities ?? {};
  const set = [...(drop.includes('ALL') ? [] : DEFAULT_CAPABILITIES), ...add]
    .filter((name) => !drop.some((each) => each.toUpperCase() === name))
    .map((name) => `CAP_${name}`);
  return {
    user: { uid: account?.uid ?? Number(named), gid, additionalGids: [...new Set(groups)] },
    args: container.command,
    env: ['PATH=/bin'],
    cwd: container.workingDir ?? '/',
    capabilities: { bounding: set, permitted: set, effective: set },
    noNewPrivileges: own.allowPrivilegeEscalation === false,
  };
}

function specOf(given: Case, container: Container, folder: string): object {
  const readonly = container.securityContext?.readOnlyRootFilesystem === true;
  const bind = (source: string, destination: string, isReadOnly: boolean) => ({
    source,
    destination,
    type: 'bind',
    options: ['rbind', 'rprivate', isReadOnly ? 'ro' : 'rw'],
  });
  const binds = [
    bind(join(folder, 'resolv.conf'), '/etc/resolv.conf', readonly),
    bind(join(folder, 'shm'), '/dev/shm', false),
    ...(container.volumeMounts ?? []).map((mount) => {
      const { emptyDir } = given.spec.volumes?.find(({ name }) => name === mount.name) ?? {};
      return bind(sourceOf(mount, folder), mount.mountPath, mount.readOnly === true || !emptyDir);
    }),
    bind(join(folder, 'hosts'), '/etc/hosts', false),
  ].sort((a, b) => a.destination.split('/').length - b.destination.split('/').length);
  return {
    ociVersion: '1.0.2',
    root: { path: 'root', readonly },
    process: processOf(given, container),
    mounts: [
      { destination: '/proc', type: 'proc', source: 'proc' },
      { destination: '/dev', type: 'tmpfs', source: 'tmpfs', options: ['nosuid', 'mode=755'] },
      ...binds,
    ],
    linux: {
      namespaces: ['pid', 'ipc', 'uts', 'mount', 'network'].map((type) => ({ type })),
      sysctl: { 'net.ipv4.ip_unprivileged_port_start': '0' },
      readonlyPaths: ['/proc/sys'],
    },
  };
}
