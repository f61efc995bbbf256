/**
 * Hosts with their own network namespaces, on a bridge that leads nowhere else. `admin` has the
 * bridge and the name api.example.com, and every other host is called by its address.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ADMIN_ADDRESS = '10.0.0.100';
const UNSHARE = ['unshare', '--map-root-user', '--mount', '--net'] as const;
/** Holds its namespaces until the test's end closes its input. */
const HOLD = ['sh', '-c', 'echo; exec cat'];

/** The reason to skip a test that needs such hosts, or false. */
export function whyNoNamespaces(): string | false {
  const probe = [...UNSHARE.slice(1), 'ip', 'link', 'add', 'lan', 'type', 'bridge'];
  return spawnSync(UNSHARE[0], probe).status !== 0 && 'needs network namespaces and ip';
}

/** The namespaces of one test. */
export class HostNetwork {
  readonly #holders = new Map<string, ChildProcess>();

  /** `directory` gets the hosts file. */
  static async create(directory: string, addresses: readonly string[]): Promise<HostNetwork> {
    const network = new HostNetwork();
    await network.#hold('admin', UNSHARE);
    const hosts = join(directory, 'hosts');
    writeFileSync(hosts, `127.0.0.1 localhost\n${ADMIN_ADDRESS} api.example.com\n`);
    network.#run('admin', `mount --bind '${hosts}' /etc/hosts && ip link add lan type bridge`);
    network.#configure('admin', ADMIN_ADDRESS);
    for (const address of addresses) {
      const pid = await network.#hold(address, [...network.enter('admin'), 'unshare', '--net']);
      const link = `to${address} master lan up type veth peer name lan netns ${pid}`;
      network.#run('admin', `ip link add ${link}`);
      network.#configure(address, address);
    }
    return network;
  }

  /** The words before a command that is to run on `host`. */
  enter(host: string): readonly string[] {
    const pid = String(this.#holders.get(host)?.pid);
    return ['nsenter', '--target', pid, '--user', '--mount', '--net', '--preserve-credentials'];
  }

  /** An unplugged host is silent: it neither refuses a connection nor closes one. */
  plug(host: string, isPlugged: boolean): void {
    if (host !== 'admin')
      this.#run('admin', `ip link set to${host} ${isPlugged ? 'master lan' : 'nomaster'}`);
  }

  close(): void {
    for (const holder of this.#holders.values()) holder.stdin?.end();
  }

  async #hold(host: string, [program = '', ...args]: readonly string[]): Promise<number> {
    const holder = spawn(program, [...args, ...HOLD], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#holders.set(host, holder);
    await once(holder.stdout, 'data');
    return holder.pid as number;
  }

  #configure(host: string, address: string): void {
    this.#run(
      host,
      `ip address add ${address}/24 dev lan && ip link set lan up && ip link set lo up`,
    );
  }

  #run(host: string, line: string): void {
    const [program = '', ...args] = this.enter(host);
    execFileSync(program, [...args, 'sh', '-c', line]);
  }
}
