/** Linux's list of the TCP sockets in this network namespace. See proc_net(5). */
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import type { HostPort } from '../address';
import { readKernelFile } from './kernel-file';
import { socketName, type SocketOwner, type SocketOwners, type SocketTable } from './socket-table';

/** Captures the local and remote end, the state, the user ID and the inode. */
const ROW = /^ *\d+: (\w+:\w{4}) (\w+:\w{4}) (\w\w) \S+ \S+ \S+ +(\d+) +\S+ +(\d+)/gm;
/** ESTABLISHED and SYN_RECV. */
const OPEN_STATES: readonly string[] = ['01', '03'];
/** The map of a user namespace in which every user has an ID of their own. */
const WHOLE_MAP = /^\s*0\s+0\s+4294967295\s*$/;
const DEFAULT_OVERFLOW_UID = '65534';

export class ProcTable implements SocketTable {
  readonly #root: string;

  constructor(root = '/proc') {
    this.#root = root;
  }

  async requireUsable(uid: number): Promise<void> {
    // Unlike the list of sockets, this file of the same folder costs nothing to read.
    if ((await this.#textOf('self/net/dev')) === '') {
      throw new Error(`${this.#root}/self/net is missing`);
    }
    const map = await this.#textOf('self/uid_map');
    if (map === '' || WHOLE_MAP.test(map)) return;
    const overflowUid = (await this.#textOf('sys/kernel/overflowuid')) || DEFAULT_OVERFLOW_UID;
    if (Number(overflowUid) !== uid && Number(overflowUid) !== 0) return;
    throw new Error(`all users outside this user namespace appear as uid ${Number(overflowUid)}`);
  }

  async find(names: ReadonlySet<string>): Promise<SocketOwners> {
    const owners = new Map<string, SocketOwner>();
    const wantedPorts = new Set([...names].map(portsIn));
    // The other end of an IPv4 connection may be an IPv6 socket, with a mapped address.
    for (const table of ['tcp', 'tcp6']) {
      for await (const text of readKernelFile(`${this.#root}/self/net/${table}`)) {
        for (const [, local = '', remote = '', state = '', uid, inode] of text.matchAll(ROW)) {
          if (!wantedPorts.has(`${portOf(local)} ${portOf(remote)}`)) continue;
          const name = socketName(decodeEnd(local), decodeEnd(remote));
          // Any user's socket may be listed as root's while no process holds it.
          const noOwner = OPEN_STATES.includes(state) ? 'unaccepted' : 'closed';
          if (names.has(name)) owners.set(name, inode === '0' ? noOwner : Number(uid));
        }
        if (owners.size === names.size) return owners;
      }
    }
    return owners;
  }

  async #textOf(path: string): Promise<string> {
    let text = '';
    for await (const part of readKernelFile(`${this.#root}/${path}`)) text += part;
    return text;
  }
}

function portsIn(name: string): string {
  return name.replace(/^.*:(\d+)->.*:(\d+)$/, '$1 $2');
}

function portOf(end: string): number {
  return Number.parseInt(end.slice(-4), 16);
}

/** The kernel prints an address as 32-bit numbers in the machine's byte order. */
function decodeEnd(end: string): HostPort {
  const port = portOf(end);
  const bytes = Buffer.from(end.slice(0, end.indexOf(':')), 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return { host: bytes.join('.'), port };
  const address = bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:');
  return { host: new SocketAddress({ address, family: 'ipv6' }).address, port };
}
