/** The system's programs that build networks. */
import { delimiter } from 'node:path';
import { runToEnd } from '../../../base/node/process/child-process';
import { findProgram } from '../../../base/node/process/find-program';
import type { Caller } from '../environment';

/** Folders searched before `PATH`, which may lack them, and under npm may have another `nft`. */
const SYSTEM_FOLDERS = ['/usr/sbin', '/sbin', '/usr/bin', '/bin'];
const PACKAGES = { ip: 'iproute2', nft: 'nftables', unshare: 'util-linux' };
const RUN_MS_MAX = 60_000;

/** A line of a script that changes a setting of its network namespace. */
export function sysctl(name: string, value: string | number): string {
  return `echo ${value} > /proc/sys/net/ipv4/${name}`;
}

/** As in containerd, low ports and ping need no capability. A read-only `/proc/sys` prevents it. */
export const POD_SYSCTLS = [
  `${sysctl('ip_unprivileged_port_start', 0)} || :`,
  `${sysctl('ping_group_range', '0 65535')} 2>&- || ${sysctl('ping_group_range', '0 0')} || :`,
];

/** The words that run the lines of a script, up to the first that fails. */
export function shell(lines: readonly string[]): readonly string[] {
  return ['/bin/sh', '-ec', lines.join('\n')];
}

/** The words before a command that runs as root of the network of process `pid`. */
export function inNetworkOf(pid: number): readonly string[] {
  return ['nsenter', '--target', String(pid), '--user', '--net', '--preserve-credentials', '--'];
}

/** A tmpfs for a command in a new network, so that its files are private and end with it. */
export const PRIVATE_FOLDER = '/dev/pts';

/** The options of bubblewrap for a user namespace that has only the caller, as root. */
export const AS_ROOT: readonly string[] = ['--unshare-user', '--uid', '0', '--gid', '0'];

const NEW_NETWORK_OPTIONS = [
  '--unshare-net',
  '--die-with-parent',
  ['--dev-bind', '/', '/'],
  ['--tmpfs', PRIVATE_FOLDER],
  ['--cap-drop', 'ALL'],
  ['--cap-add', 'CAP_NET_BIND_SERVICE'],
  '--',
].flat();

/** Finds and runs the programs. */
export class Programs {
  readonly env: { readonly PATH: string };
  /** The packages that a cluster's network needs, and that are not installed. */
  readonly missing: readonly string[];
  /** The words before a command that gets a network with only a loopback interface. */
  readonly inNewNetwork: readonly string[];
  readonly #containerNamespace: readonly string[] | undefined;

  constructor(caller: Caller, systemFolders: readonly string[] = SYSTEM_FOLDERS) {
    const searchPath = [...systemFolders, ...caller.searchPath];
    this.env = { PATH: searchPath.join(delimiter) };
    // The containers' bubblewrap, since the system's may not be allowed to make namespaces.
    const bwrap = findProgram('bwrap', caller.searchPath) ?? 'bwrap';
    const asRoot = caller.userNamespace ? [...caller.userNamespace, bwrap] : [bwrap, ...AS_ROOT];
    this.inNewNetwork = [...asRoot, ...NEW_NETWORK_OPTIONS];
    this.#containerNamespace = caller.containerNamespace;
    this.missing = Object.entries(PACKAGES)
      .filter(([program]) => findProgram(program, searchPath) === undefined)
      .map(([, name]) => name);
  }

  /**
   * The words before a command that runs as the router's root, in a new network. With real users,
   * the containers' user namespace owns that network, or their `NET_RAW` would not apply to it.
   */
  inNewHost(routerPid: number): readonly string[] {
    const owner = this.#containerNamespace?.join(' ');
    if (owner === undefined) return [...inNetworkOf(routerPid), 'unshare', '--net'];
    const script = shell([
      'exec 8<&0',
      // `yes` holds the network until its pipe closes.
      `${owner} unshare --net /bin/sh -c 'echo $$; exec yes' | {`,
      'read -r pid; exec 9< /proc/$pid/ns/net',
      'exec nsenter --target $0 --user --net=/proc/self/fd/9 --preserve-credentials "$@" <&8; }',
    ]);
    return [...script, String(routerPid)];
  }

  /** Runs a script in the network of process `pid`. Rejects with its first line of complaint. */
  async run(pid: number, lines: readonly string[], input = ''): Promise<void> {
    const [program = '', ...words] = [...inNetworkOf(pid), ...shell(lines)];
    const options = { cwd: '/', env: this.env, timeoutMs: RUN_MS_MAX, input };
    const { complaint } = await runToEnd(program, words, options);
    if (complaint !== undefined) throw new Error(complaint.split('\n')[0]);
  }
}
