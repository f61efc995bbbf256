/** Generates an image and a Pod from a seed. Pure. */
import type { Container, Pod, Volume, VolumeMount } from '../../../apiserver/controllers';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { link, type Entries } from '../../../testing/images/archive/test-support';

/** A copy of the probe with privileges. */
interface Program {
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  /** The bit of its file capability. */
  readonly capability?: number;
  readonly isEffective?: boolean;
}

/** What differs between the images. */
export interface Image {
  readonly name: string;
  readonly user: string;
  readonly tool: Program;
  readonly data: { readonly uid: number; readonly gid: number; readonly mode: number };
}

export interface Case {
  readonly name: string;
  readonly image: Image;
  readonly spec: Pod['spec'];
  /** Whether the Pod is an ordinary one, which must get no finding. */
  readonly isOrdinary?: boolean;
}

export const LARGE_ID = 1_000_680_000;
/** The users of each image. `app` is also a member of the group 50. */
export const USERS = [
  { name: 'root', uid: 0, gid: 0 },
  { name: 'app', uid: 1000, gid: 1001 },
];
/** Loading an image takes longer than running a Pod. */
const SEEDS_PER_IMAGE = 3;
const NET_BIND_SERVICE = 10;
const NET_ADMIN = 12;
const NET_RAW = 13;
const SETFCAP = 31;
const TOOLS: readonly Program[] = [
  {},
  { mode: 0o4755 },
  { mode: 0o4755, uid: 1000 },
  { mode: 0o2755, gid: 50 },
  { mode: 0o750, gid: 50 },
  { capability: NET_RAW },
  ...[NET_BIND_SERVICE, NET_ADMIN, NET_RAW, SETFCAP].map((capability) => ({
    capability,
    isEffective: true,
  })),
];
const CAPABILITIES = [
  { drop: ['ALL'] },
  { drop: ['ALL'], add: ['NET_BIND_SERVICE'] },
  { drop: ['ALL'], add: ['CHOWN', 'SETUID', 'NET_RAW'] },
  { drop: ['NET_RAW', 'DAC_OVERRIDE'] },
  { drop: ['CAP_CHOWN', 'fowner'] },
  { add: ['NET_ADMIN'] },
];
/** Each row has paths that nest, directly or through a link of the image or of a volume. */
const MOUNT_PATHS = [
  ['/v', '/v/in', '/v/in/deep/er', '/v/sub'],
  ['/v', '/v/near/x', '/v/far/x', '/new/folder', '/dev/shm/in'],
  ['/run/s', '/var/run/s/in', '/var/run', '/srv'],
  ['/data', '/linked/in', '/dangling', '/data/file'],
];

/** The image's only layer. */
export function layerOf({ tool, data }: Image, probe: Buffer): Entries {
  const { capability, isEffective, ...header } = tool;
  const value = Buffer.alloc(20);
  value.writeUInt32LE(0x02000000 + Number(isEffective === true));
  value.writeUInt32LE(2 ** (capability ?? 0), 4);
  const record = ['57 SCHILY.xattr.security.capability=', value, '\n'];
  const content = Buffer.concat(record.map((each) => Buffer.from(each)));
  const passwd = USERS.map(({ name, uid, gid }) => `${name}:x:${uid}:${gid}::/home/${name}:\n`);
  const entries: Entries = {
    ...Object.fromEntries(['bin/', 'etc/', 'run/', 'srv/', 'var/'].map((path) => [path, {}])),
    'bin/sh': { content: probe },
    'bin/passwd': { content: probe, mode: 0o4755 },
    ...(capability === undefined ? {} : { pax: { type: 'ExtendedHeader', content } }),
    'bin/tool': { ...header, content: probe },
    'etc/passwd': { content: passwd.join(''), mode: 0o644 },
    'etc/group': { content: 'app:x:1001:\nstaff:x:50:app\n', mode: 0o644 },
    'etc/conf': { content: 'conf', mode: 0o644 },
    'tmp/': { mode: 0o1777 },
    'data/': data,
    'data/file': { ...data, content: 'data', mode: data.mode & 0o666 },
    'var/run': link('/run'),
    linked: link('var/../data'),
    dangling: link('/absent/folder'),
  };
  const complete = { uid: 0, gid: 0, mtime: new Date(1e12) };
  return Object.fromEntries(
    Object.entries(entries).map(([path, each]) => [path, { ...complete, ...(each as object) }]),
  );
}

function imageOf(seed: number): Image {
  const random = new SeededRandom(`image ${seed}`);
  return {
    name: `image:${seed}`,
    user: random.pick(['', '', '', 'app', '1000:50', '2000']),
    tool: random.pick(TOOLS),
    data: {
      uid: random.pick([0, 1000]),
      gid: random.pick([0, 50, 3000]),
      mode: random.pick([0o755, 0o700, 0o770, 0o2775, 0o1777]),
    },
  };
}

/** Leaves a field to its default half of the time. */
function maybe<T>(random: Random, values: readonly T[]): T | undefined {
  return random.below(2) === 0 ? undefined : random.pick(values);
}

function volumeOf(random: Random, name: string): Volume {
  const defaultMode = maybe(random, [0o400, 0o440, 0o600, 0o755]);
  return random.pick<Volume>([
    { name, emptyDir: {} },
    { name, emptyDir: {} },
    { name, emptyDir: { medium: 'Memory' } },
    { name, secret: { secretName: 'source', defaultMode } },
    { name, configMap: { name: 'source', defaultMode } },
  ]);
}

function containerOf(
  image: Image,
  steps: readonly string[],
  more: Partial<Container>,
  program = 'sh',
): Container {
  return { name: 'main', image: image.name, command: [program, '-c', steps.join(';')], ...more };
}

function stepsOf(random: Random, mounts: readonly VolumeMount[]): readonly string[] {
  const optional = `ping;chown;setpriv;mknod;/bin/passwd;write /etc/conf;write /data/file`;
  return [
    ...'id;groups;pwd;listen;chroot;/bin/tool;read /data/file;stat /data;stat /dev/shm'.split(';'),
    ...['.', '/', '/tmp', '/data', '/dev', '/dev/shm', '/new'].map((path) => `create ${path}`),
    ...['passwd', 'hosts', 'resolv.conf'].map((name) => `write /etc/${name}`),
    'write /proc/sys/net/ipv4/ip_default_ttl',
    ...mounts.flatMap(({ mountPath: at }) => [
      `stat ${at}`,
      `read ${at}`,
      `create ${at}`,
      `stat ${at}/key`,
      `read ${at}/key`,
      `write ${at}/key`,
    ]),
    ...[...optional.split(';'), 'chmod /data'].filter(() => random.below(2) === 0),
  ];
}

export function caseOf(seed: number): Case {
  const random = new SeededRandom(`pod ${seed}`);
  const image = imageOf(Math.floor(seed / SEEDS_PER_IMAGE));
  const paths = random.pick(MOUNT_PATHS).filter((_, index) => random.unit() < (index ? 0.4 : 0.8));
  if (random.below(2) === 0) paths.reverse();
  const volumes = paths.map((_, index) => volumeOf(random, `v${index}`));
  const volumeMounts = paths.map((mountPath, index) => ({
    name: `v${index}`,
    mountPath,
    readOnly: random.below(6) === 0,
    subPath:
      random.below(4) > 0
        ? undefined
        : random.pick(volumes[index]?.emptyDir ? ['sub', 'a/b', 'near', 'key'] : ['key']),
  }));
  const filled = volumes.filter(({ emptyDir }) => emptyDir && random.below(2) === 0);
  const init = containerOf(
    image,
    filled.map(({ name }) => `fill /${name}`),
    {
      name: 'init',
      securityContext: { runAsUser: maybe(random, [0, 1000]) },
      volumeMounts: filled.map(({ name }) => ({ name, mountPath: `/${name}` })),
    },
  );
  const securityContext = {
    runAsUser: maybe(random, [undefined, 0, 1000]),
    capabilities: maybe(random, CAPABILITIES),
    allowPrivilegeEscalation: maybe(random, [false, true]),
    readOnlyRootFilesystem: maybe(random, [false, true]),
  };
  const own = {
    securityContext,
    volumeMounts,
    workingDir: maybe(random, ['/tmp', '/work/dir', '/linked', '/v/work']),
  };
  const spec = {
    volumes,
    initContainers: filled.length > 0 ? [init] : [],
    containers: [containerOf(image, stepsOf(random, volumeMounts), own)],
    securityContext: {
      runAsUser: maybe(random, [0, 1000, 2000, LARGE_ID]),
      runAsGroup: maybe(random, [0, 3000]),
      fsGroup: maybe(random, [50, 3000]),
      supplementalGroups: maybe(random, [undefined, [3000, 4000]]),
      supplementalGroupsPolicy: maybe(random, ['Merge', 'Strict'] as const),
    },
  };
  return { name: `seed-${seed}`, image, spec };
}

function fixedCases(): readonly Case[] {
  const plain = { name: 'plain:1', user: '', tool: {}, data: { uid: 2000, gid: 0, mode: 0o755 } };
  const caddy = {
    ...plain,
    name: 'caddy:1',
    tool: { capability: NET_BIND_SERVICE, isEffective: true },
  };
  const sudo = { ...plain, name: 'sudo:1', tool: { mode: 0o4755 } };
  const user = { runAsUser: 2000 };
  const restricted = { ...user, allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const usual = 'id;listen;create /tmp;write /data/file;write /etc/passwd;read ping;/bin/tool';
  const rows: readonly [string, Image, Container['securityContext'], string, string?][] = [
    ['ordinary-root', sudo, {}, usual],
    ['ordinary-user', caddy, user, usual],
    ['ordinary-restricted', sudo, restricted, usual],
    ['file-capability', caddy, restricted, 'id', 'tool'],
    ['file-capability-in-script', caddy, restricted, '/bin/tool'],
    ['large-user', plain, { runAsUser: LARGE_ID }, 'write /etc/passwd;write /etc/conf'],
    ['ping', plain, {}, 'ping'],
    ['sudo', sudo, user, '/bin/tool'],
  ];
  const mounting = (name: string, inner: Omit<VolumeMount, 'name'>) => {
    const volumeMounts = [
      { name: 'a', mountPath: '/run/s' },
      { name: 'b', ...inner },
    ];
    const volumes = [
      { name: 'a', secret: { secretName: 'source' } },
      { name: 'b', configMap: { name: 'source' } },
    ];
    return {
      name,
      image: plain,
      spec: { volumes, containers: [containerOf(plain, ['id'], { volumeMounts })] },
    };
  };
  const simple = rows.map(([name, image, securityContext, steps, program]) => ({
    name,
    image,
    spec: { containers: [containerOf(image, [steps], { securityContext }, program)] },
    isOrdinary: name.startsWith('ordinary'),
  }));
  return [
    mounting('file-in-secret', { mountPath: '/run/s/file', subPath: 'key' }),
    mounting('link-into-secret', { mountPath: '/var/run/s/in' }),
    ...simple,
  ];
}

/** The cases that each run has beside its seeds. */
export const FIXED_CASES: readonly Case[] = fixedCases();
