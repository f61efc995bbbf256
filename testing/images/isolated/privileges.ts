/**
 * The privileges that a program would have in a cluster, and lacks here: bubblewrap always sets
 * `no_new_privs`, and a user namespace limits root. Nearly every image has such programs and never
 * runs them, so those of base images are reported only when a command names them.
 */
import { basename } from 'node:path';
import { capabilitiesIn, type ContainerSecurity } from '../../../workloads';
import type { Ownership } from '../archive/file-tree';
import { readInRoot } from '../paths';
import type { Recipe } from './recipe';
import type { User } from './user';

interface Subject {
  readonly root: string;
  readonly user: User;
  readonly security: ContainerSecurity;
  readonly whyOneUser: string | undefined;
}

const OF_BASE_IMAGES = `su passwd gpasswd chage chfn chsh expiry newgrp mount umount wall write
  unix_chkpwd pam_extrausers_chkpwd pam_timestamp_check userhelper utempter newuidmap newgidmap
  ssh-agent ssh-keysign crontab dbus-daemon-launch-helper ping arping clockdiff`.split(/\s+/);
/** What root lacks in a container with one user: the capability, its programs, and the effect. */
const NEED_REAL_USERS = [
  ['NET_RAW', 'ping ping6 arping traceroute tcpdump nmap', 'gets no raw socket despite NET_RAW'],
  ['CHOWN', 'chown chgrp', 'changes no owner'],
  ['SETUID', 'su sudo runuser setpriv', 'cannot switch to another user'],
] as const;
/** The words that can stand before a program's name in a command. */
const PREFIX =
  /^(|!|-.*|\d+s?|\w+=.*|(ba|da|a)?sh|busybox|env|exec|timeout|if|then|else|while|until|do)$/;

/** Linux refuses to execute a file whose effective capabilities exceed the bounding set. */
export function missingCapabilities(
  file: Ownership,
  { boundingSet }: ContainerSecurity,
): readonly string[] {
  const { permitted, isEffective } = fileCapabilities(file);
  return permitted.filter((each) => isEffective && boundingSet?.includes(each) === false);
}

/** `files` are the image's programs with a set-ID bit or capabilities. */
export function privilegeWarnings(
  files: readonly Ownership[],
  subject: Subject,
): Required<Pick<Recipe, 'warnings' | 'warningsOf'>> {
  const added = files.filter(({ path }) => !OF_BASE_IMAGES.includes(basename(path)));
  let hasIputils: boolean | undefined;
  const ofProgram = (name: string): readonly string[] => {
    // The ping of iputils needs no raw socket.
    if (/^ping6?$/.test(name)) {
      hasIputils ??= readInRoot(subject.root, 'bin/ping').includes('iputils');
      if (hasIputils) return [];
    }
    const named = files.filter(({ path }) => basename(path) === name);
    return [...named.flatMap((file) => lostByFile(file, subject)), ...lostByRoot(name, subject)];
  };
  return {
    // The recorder drops the Events of an object that has many.
    warnings: added.flatMap((file) => lostByFile(file, subject)).slice(0, 5),
    warningsOf: (command) => programsIn(command).flatMap(ofProgram),
  };
}

/** Decodes `struct vfs_cap_data`: flags, then a permitted and an inheritable word, twice. */
function fileCapabilities({ capabilities = '' }: Ownership) {
  const bytes = Buffer.concat([Buffer.from(capabilities, 'hex')], 20);
  const mask = BigInt(bytes.readUInt32LE(4)) | (BigInt(bytes.readUInt32LE(12)) << 32n);
  return { permitted: capabilitiesIn(mask), isEffective: (bytes.readUInt8(0) & 1) === 1 };
}

function lostByFile(file: Ownership, { user, security }: Subject): readonly string[] {
  const { path, mode, uid, gid } = file;
  const escalates = security.allowPrivilegeEscalation !== false;
  const lost = fileCapabilities(file)
    // Low ports need no capability in a Pod.
    .permitted.filter((each) => user.uid !== 0 && each !== 'NET_BIND_SERVICE')
    .filter((each) => security.boundingSet?.includes(each))
    .map((each) => `file capability ${each}`);
  if (escalates && mode & 0o4000 && uid !== user.uid) lost.push('set-user-ID bit');
  if (escalates && mode & 0o2000 && gid !== user.gid) lost.push('set-group-ID bit');
  if (lost.length === 0 || missingCapabilities(file, security).length > 0) return [];
  return [`Unlike in a cluster, ${path} runs without its ${lost.join(' and its ')}`];
}

function lostByRoot(
  name: string,
  { user: { capabilities }, whyOneUser }: Subject,
): readonly string[] {
  if (name === 'mknod' && capabilities.includes('MKNOD')) return ['mknod cannot create devices'];
  const [needed = '', , effect = ''] =
    NEED_REAL_USERS.find(([, names]) => names.split(' ').includes(name)) ?? [];
  if (whyOneUser === undefined || !capabilities.includes(needed)) return [];
  return [`${name} ${effect}. The container has only one user, because ${whyOneUser}`];
}

/** The file names of the programs in a command, which may be a script. `redis-cli ping` has one. */
function programsIn(command: readonly string[]): readonly string[] {
  return command
    .join(' ')
    .split(/[;&|()`\n]/)
    .flatMap(
      (part) =>
        part
          .split(/\s+/)
          .map((word) => basename(word))
          .find((word) => !PREFIX.test(word)) ?? [],
    );
}
