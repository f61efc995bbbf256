/** The `isolated` level. A container's namespaces lie in its Pod's, and those in its network's. */
import { chmodSync, lstatSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { findProgram } from '../../../base/node/process/find-program';
import type { Caller } from '../environment';
import type { Container, PodLevel, PodSetting, Started } from '../level';
import { Holder } from '../network/holder';
import type { PodLink } from '../network/pod-link';
import { Programs, shell } from '../network/programs';
import type { ServerNetwork } from '../network/server-network';
import { isWithin } from '../paths';
import type { Mount } from '../volumes';
import { containerEntry } from './container-entry';
import { startContainer } from './container-process';
import { fileSystemOptions } from './file-system';
import { loadedRecipe } from './loaded-recipe';
import { mappedRecipe } from './mapped-recipe';
import { monitorOf } from './monitor';
import { enterWords, PodNamespaces, runWords, type Bubblewrap } from './pod-namespaces';
import { ProcessPlanner } from './process-plan';
import { openRealUsers, type RealUsers } from './real-users';
import type { Recipe } from './recipe';
import { restrictionRemedy } from './restrictions';
import { ENTER_ROOT, stageOptions } from './stage';
import { NO_TERMINAL } from './terminal';
import { accessOf, type User } from './user';

/** The size of /dev/shm, as in container runtimes. */
const SHARED_MEMORY_BYTES = 64 * 2 ** 20;
const REAL_USERS_REMEDY =
  'Real users need the package uidmap, and ranges in /etc/subuid and /etc/subgid';

/**
 * Rejects with the reason if the level does not work with the `paths` of the commands. A system may
 * forbid any of its steps, so this takes all of them.
 */
export async function findBubblewrap(
  caller: Caller,
  paths: readonly string[] = [],
): Promise<Bubblewrap> {
  if (process.platform !== 'linux') throw new Error('bubblewrap needs Linux');
  const bwrap = findProgram('bwrap', caller.searchPath);
  const nsenter = findProgram('nsenter', caller.searchPath);
  if (bwrap === undefined) throw new Error('bubblewrap is not installed');
  if (nsenter === undefined) throw new Error('nsenter, of util-linux, is not installed');
  const env = { PATH: ['/usr/bin', '/bin', ...caller.searchPath].join(delimiter) };
  const programs = { bwrap, nsenter, env, bindsDescriptors: false };
  let whyOneUser = 'KEELSON_SUBORDINATE_IDS is off';
  try {
    if (caller.lendsIds)
      return await tryLevel({ ...programs, users: await openRealUsers() }, caller, paths);
  } catch (error) {
    whyOneUser = `${firstLineOf(error)}. ${REAL_USERS_REMEDY}`;
  }
  try {
    return await tryLevel({ ...programs, whyOneUser }, caller, paths);
  } catch (cause) {
    const message = `bubblewrap does not work here (${firstLineOf(cause)})${restrictionRemedy()}`;
    throw new Error(message, { cause });
  }
}

function firstLineOf(error: unknown): string {
  return (error as Error).message.trim().split('\n')[0] || 'no message';
}

async function tryLevel(
  programs: Bubblewrap,
  caller: Caller,
  paths: readonly string[],
): Promise<Bubblewrap> {
  const { bwrap, nsenter, users } = programs;
  const tools = new Programs({ ...caller, userNamespace: users?.enter });
  const network = new Holder(tools, [...tools.inNewNetwork, ...shell(['echo $$', 'read end'])]);
  let namespaces: PodNamespaces | undefined;
  try {
    const pid = await network.pid;
    const files = fileSystemOptions({
      mounts: [],
      bind: () => [],
      required: [bwrap, ...paths],
      wanted: [caller.cwd, ...caller.searchPath],
      hidden: caller.hidden,
      home: caller.home,
      folders: [],
    });
    namespaces = await PodNamespaces.open(programs, enterWords(nsenter, pid, ['--net']));
    const stage = [...namespaces.enter, bwrap, ...stageOptions(files), '--'];
    const inside = ['--unshare-pid', '--unshare-uts', ...ENTER_ROOT, '--'];
    const trial = [...stage, bwrap, '--unshare-user', ...inside, bwrap, '--help'];
    const help = await runWords(trial, programs);
    await users?.tryUser(stage, bwrap, [...inside, '/bin/sh', '-c', ':']);
    return { ...programs, bindsDescriptors: help.includes('--bind-fd') };
  } finally {
    await namespaces?.close();
    await network.close();
  }
}

/** Containers share volumes, so all of a Pod have real users or none has. */
function usersOfPod(
  { identity, images }: PodSetting,
  { users, whyOneUser = '' }: Bubblewrap,
): RealUsers | string {
  if (users === undefined) return whyOneUser;
  const { hasMappedImage, sharesVolumes, sharesProcesses, highestId = 0 } = identity;
  // A mapped command keeps the caller's id, unless it may have to share files with real users. As
  // the peer of a process that sees it, it would show this machine's files in /proc.
  const needsUsers = sharesVolumes === true && images.expectsImages() && sharesProcesses !== true;
  if (hasMappedImage === true && !needsUsers)
    return 'the Pod also has an image that is mapped to a command';
  return users.lackOf(highestId) ?? users;
}

/** The containers of one Pod. */
export class IsolatedPod implements PodLevel {
  readonly #pod: PodSetting;
  readonly #caller: Caller;
  readonly #programs: Bubblewrap;
  readonly #network: ServerNetwork;
  readonly #users: RealUsers | string;
  /** The volumes that have the Pod's `fsGroup`. */
  readonly #grouped = new Set<string>();
  #link: Promise<PodLink> | undefined;
  #namespaces: Promise<PodNamespaces> | undefined;
  #warnings: readonly string[] = [];

  constructor(pod: PodSetting, caller: Caller, programs: Bubblewrap, network: ServerNetwork) {
    this.#network = network;
    this.#pod = pod;
    this.#caller = caller;
    this.#programs = programs;
    this.#users = usersOfPod(pod, programs);
  }

  async start(given: Container): Promise<Started> {
    const { enter, killOrphans } = await this.#openNamespaces();
    const link = await this.#openLink();
    link.vacate?.(given.ports);
    const container = { ...given, mounts: await this.#withPodMounts(given, link) };
    const planner = new ProcessPlanner(this.#pod, this.#programs);
    try {
      const { origin } = container;
      await this.#applyFsGroup(container, enter);
      const { serverFolder } = this.#pod;
      // It must be no peer either if it comes later, as an ephemeral container or by a new image.
      const isSeen = origin.kind === 'mapped' && this.#pod.identity.sharesProcesses === true;
      const users = isSeen ? 'other containers see its processes' : this.#users;
      const parts = { container, serverFolder, bind: planner.bind, users };
      const recipe =
        origin.kind === 'loaded'
          ? await loadedRecipe(origin.image, parts)
          : mappedRecipe(origin.mapping, this.#caller, parts);
      if (recipe.actsAsCaller === true)
        await recipe.users?.giveIfUnused(recipe.user.uid, container.mounts, enter);
      const plan = planner.plan(recipe, container, enter);
      const monitor = monitorOf(recipe, container);
      const started = await startContainer(
        plan,
        { ...container, onOutput: monitor.onOutput },
        killOrphans,
      );
      const lacks = container.console?.tty === true && !plan.hasTerminal ? [NO_TERMINAL] : [];
      const above = enterWords(this.#programs.nsenter, link.pid, ['--net']);
      const target = { plan, programs: this.#programs, network: above };
      const unreadable =
        recipe.users && !recipe.actsAsCaller ? [] : unreadableFiles(container, recipe.user);
      const overridden = recipe.actsAsCaller === true ? overriddenModes(container, recipe) : [];
      return {
        ...started,
        entry: containerEntry(container, started, target, monitor),
        release: monitor.start(),
        warnings: [
          ...link.warnings,
          ...this.#warnings,
          ...lacks,
          ...planner.warnings,
          ...(recipe.warnings ?? []),
          ...unreadable,
          ...(recipe.users || !this.#programs.users ? [] : filesOfOthers(container)),
          ...overridden,
        ],
        skippedChecks: [...unreadable, ...overridden],
      };
    } finally {
      planner.close();
    }
  }

  setOwner(owner: string, paths: readonly string[]): void {
    if (typeof this.#users !== 'string') this.#users.chownSync(owner, paths);
  }

  async mountMemory(folder: string, bytesMax: number | undefined): Promise<string> {
    return (await this.#openNamespaces()).mountMemory(folder, bytesMax);
  }

  async apiAddress(): Promise<string> {
    return (await this.#openLink()).apiAddress;
  }

  async connect(port: number, host?: string): Promise<Duplex> {
    return (await this.#openLink()).connect(port, host);
  }

  async close(): Promise<void> {
    await (await this.#namespaces)?.close();
    await (await this.#link?.catch(() => undefined))?.close();
  }

  /** Applies `fsGroup` once per volume, or it would undo what an init container has set. */
  async #applyFsGroup({ security, mounts }: Container, enter: readonly string[]): Promise<void> {
    const folders = mounts
      .flatMap(({ ownVolume }) => ownVolume ?? [])
      .filter((each) => !this.#grouped.has(each));
    if (typeof this.#users === 'string' || security?.fsGroup === undefined) return;
    if (folders.length > 0) await this.#users.giveToGroup(security.fsGroup, folders, enter);
    for (const each of folders) this.#grouped.add(each);
  }

  #openLink(): Promise<PodLink> {
    if (this.#link === undefined) {
      const forget = (): void => (this.#link = undefined);
      this.#link = this.#network.join(this.#pod.identity);
      this.#link.then(({ ended }) => ended).then(forget, forget);
    }
    return this.#link;
  }

  #openNamespaces(): Promise<PodNamespaces> {
    if (this.#namespaces === undefined) {
      const forget = (): void => (this.#namespaces = undefined);
      this.#namespaces = this.#newNamespaces();
      Promise.all([this.#namespaces, this.#openLink()])
        .then((both) => Promise.race(both.map(({ ended }) => ended)))
        .then(forget, forget);
    }
    return this.#namespaces;
  }

  async #newNamespaces(): Promise<PodNamespaces> {
    const link = await this.#openLink();
    const enter = enterWords(this.#programs.nsenter, link.pid, ['--net']);
    const namespaces = await PodNamespaces.open(this.#programs, enter);
    // Without its network a container is of no use. Its restart opens a new one.
    void link.ended.then(() => namespaces.close());
    this.#warnings = await namespaces.setSysctls(this.#pod.identity.sysctls ?? []);
    return namespaces;
  }

  /** Adds what each container gets, unless a volume takes its place. */
  async #withPodMounts(
    { mounts, folder, security }: Container,
    link: PodLink,
  ): Promise<readonly Mount[]> {
    const memory = join(this.#pod.folder, 'shm');
    mkdirSync(memory, { recursive: true });
    const shared = await this.mountMemory(memory, SHARED_MEMORY_BYTES);
    const added = [{ target: '/dev/shm', source: shared, isFile: false, isReadOnly: false }];
    for (const [target, text] of Object.entries(this.#etcFiles(link))) {
      const source = join(folder, basename(target));
      writeFileSync(source, text);
      chmodSync(source, 0o644);
      // k8s: the kubelet mounts /etc/hosts, and always for writing.
      const isReadOnly = security?.isRootReadOnly === true && target !== '/etc/hosts';
      added.push({ target, source, isFile: true, isReadOnly });
    }
    const isFree = (own: Mount): boolean =>
      !mounts.some((each) => isWithin(own.target, each.target));
    return [...mounts, ...added.filter(isFree)];
  }

  #etcFiles(link: PodLink): Readonly<Record<string, string>> {
    const { hostname, identity } = this.#pod;
    const { hosts = `127.0.0.1\tlocalhost ${hostname}\n` } = identity;
    return {
      '/etc/hostname': `${hostname}\n`,
      '/etc/hosts': hosts + link.hosts,
      '/etc/resolv.conf': identity.networking?.resolvConf ?? '',
    };
  }
}

/** Warnings about mounted files, such as a Secret's, that the user could not read in a cluster. */
function unreadableFiles({ mounts, security, origin }: Container, user: User): readonly string[] {
  const onCluster = user.uid === 0 ? user : { ...user, capabilities: [] };
  const isKnown = origin.kind === 'loaded' || (security?.runAsUser ?? security?.runAsNonRoot);
  return mounts.flatMap(({ target, files = [] }) => {
    const file = files.find(
      ({ mode, uid = 0, gid = 0 }) => accessOf(onCluster, { mode, uid, gid }) < 0o4,
    );
    if (file === undefined || !isKnown) return [];
    return (
      `In a cluster, user ${user.uid} could not read ${file.path} of the mount at ${target}: it ` +
      `belongs to another and has the mode 0${file.mode.toString(8)}. Set fsGroup or another mode`
    );
  });
}

/** Warnings about other users' private files, which a mapped command can read only here. */
function overriddenModes(
  { mounts, security }: Container,
  { user, users }: Recipe,
): readonly string[] {
  if (users === undefined || user.uid === 0 || security?.runAsUser === undefined) return [];
  const isDenied = (path: string): boolean => {
    const stats = lstatSync(path);
    const file = { ...users.ownerOf(stats), mode: stats.mode };
    // Root's file may be that of any container with one user.
    return file.uid !== 0 && accessOf({ ...user, capabilities: [] }, file) < 0o4;
  };
  return mounts
    .filter(({ ownVolume, source }) => ownVolume !== undefined && hasEntry(source, isDenied))
    .map(
      ({ target }) =>
        `In a cluster, user ${user.uid} could not read the private files of another user in the ` +
        `mount at ${target}. A mapped command can. Set fsGroup or the same runAsUser`,
    );
}

/** Whether the folder or one of its entries passes the test. */
function hasEntry(folder: string, test: (path: string) => boolean): boolean {
  try {
    return test(folder) || readdirSync(folder).some((name) => test(join(folder, name)));
  } catch {
    // Another container may remove a file or close the folder at any time.
    return false;
  }
}

/** Warnings for a container with one user about files that real users have left in its volumes. */
function filesOfOthers({ mounts }: Container): readonly string[] {
  const isForeign = (path: string): boolean => lstatSync(path).uid !== process.getuid?.();
  return mounts
    .filter(({ ownVolume }) => ownVolume !== undefined && hasEntry(ownVolume, isForeign))
    .map(
      ({ target }) =>
        `The container has only one user, who may be denied the files of real users at ${target}. ` +
        'Set KEELSON_SUBORDINATE_IDS=off',
    );
}
