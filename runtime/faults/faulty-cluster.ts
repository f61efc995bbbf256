/**
 * The cluster of `keelson up`, with processes that can be killed, paused and partitioned. Each
 * connection to a replica passes through a link in this thread, which must therefore not block.
 */
import { CommandError } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import { delay } from '../../base/ports/clock';
import type { MemberStatus } from '../../store';
import { createKvClient } from '../../store/wire';
import type { Cluster, ClusterInfo } from '../cluster/cluster';
import { apiServerNames, type ClusterOptions } from '../cluster/options';
import { prepareCluster } from '../cluster/start-cluster';
import { openStoreAccess, type StoreAccess } from '../store-access';
import type { Guard } from './guard';
import { writeLinkPorts, type LinkPorts } from './link-ports';
import { Links } from './links';

const LEADER_POLL_MS = 25;

interface Partition {
  readonly group: readonly string[];
  readonly lift: () => void;
}

/** A cluster whose processes stay as the faults leave them: nothing restarts by itself. */
export class FaultyCluster {
  readonly replicas: readonly string[];
  readonly apiServers: readonly string[];
  readonly #cluster: Cluster;
  readonly #dataDir: string;
  readonly #access: StoreAccess;
  readonly #guard: Guard;
  readonly #clock = new RealClock();
  readonly #links = new Links();
  readonly #partitions: Partition[] = [];
  /** PIDs by name. A paused process cannot notice that its parent died, so the guard kills it. */
  readonly #paused = new Map<string, number>();
  /** The last kill and restart of each process, which overlapping calls wait for. */
  readonly #exits = new Map<string, Promise<void>>();
  readonly #starts = new Map<string, Promise<void>>();

  private constructor(cluster: Cluster, options: ClusterOptions, guard: Guard) {
    this.#cluster = cluster;
    this.#dataDir = options.dataDir;
    this.#guard = guard;
    this.#access = openStoreAccess({ dataDir: options.dataDir });
    this.replicas = this.#access.members.map(({ name }) => name);
    this.apiServers = apiServerNames(options);
  }

  /** Prepares the data directory. The caller starts and closes the cluster. */
  static async prepare(
    given: Omit<ClusterOptions, 'restart'>,
    guard: Guard,
  ): Promise<FaultyCluster> {
    const options = { ...given, restart: false };
    const hook = builtPath('runtime/faults/link-hook.ts');
    const nodeArgs = ['--require', hook, builtPath('bin/keelson.ts')];
    return new FaultyCluster(await prepareCluster(options, { nodeArgs }), options, guard);
  }

  /** Resolves when ready, or with undefined if it was closed first. */
  async start(): Promise<ClusterInfo | undefined> {
    const ports: Record<string, LinkPorts> = {};
    for (const name of this.#names) ports[name] = await this.#openLinks(name);
    writeLinkPorts(this.#dataDir, ports);
    return this.#cluster.start();
  }

  /** Sends SIGKILL, and waits for the exit. */
  async kill(name: string): Promise<void> {
    this.#checkName(name);
    const exit = this.#cluster.control.kill(name);
    this.#exits.set(name, exit);
    await exit;
    this.resume(name);
  }

  /** Kills the process if it runs, starts it again, and waits until it is ready. */
  async restart(name: string, timeoutMs: number): Promise<void> {
    await this.kill(name);
    await this.#ensureStarted(name, timeoutMs);
  }

  pause(name: string): void {
    this.#checkName(name);
    if (this.#paused.has(name)) return;
    const pid = this.#pidOf(name);
    if (pid === undefined) throw new CommandError(`Cannot pause ${name}: it is not running.`);
    this.#paused.set(name, pid);
    this.#guard.started(pid);
    this.#cluster.control.signal(name, 'SIGSTOP');
  }

  resume(name: string): void {
    this.#checkName(name);
    const pid = this.#paused.get(name);
    if (pid === undefined) return;
    this.#cluster.control.signal(name, 'SIGCONT');
    this.#paused.delete(name);
    this.#guard.ended(pid);
  }

  /** Silently holds all traffic between the group and the other processes. */
  partition(group: readonly string[]): void {
    for (const name of group) this.#checkName(name);
    const others = this.#names.filter((name) => !group.includes(name));
    if (group.length === 0 || others.length === 0) {
      throw new CommandError('A partition needs at least one member on each side.');
    }
    const directions = group.flatMap((inside) =>
      others.flatMap((outside) => [
        { from: inside, to: outside },
        { from: outside, to: inside },
      ]),
    );
    this.#partitions.push({ group, lift: this.#links.impose(directions, { isHeld: true }) });
  }

  /** Lifts all partitions, resumes the paused processes and restarts the dead ones. */
  async heal(timeoutMs: number): Promise<void> {
    for (const { lift } of this.#partitions.splice(0)) lift();
    for (const name of this.#names) this.resume(name);
    await Promise.all(this.#exits.values());
    await Promise.all(this.#names.map((name) => this.#ensureStarted(name, timeoutMs)));
  }

  /** Waits for a leader that a connected quorum follows, and returns its name. */
  async leader(timeoutMs: number): Promise<string> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    for (;;) {
      const statuses = await this.#statuses();
      const leader = this.replicas.find((name) => this.#leadsQuorum(name, statuses));
      if (leader !== undefined) return leader;
      if (this.#clock.monotonicMs() >= deadlineMs) {
        const roles = this.replicas.map((name) => `${name}: ${statuses.get(name)?.role ?? 'down'}`);
        throw new CommandError(
          `No leader has a quorum after ${timeoutMs} ms (${roles.join(', ')}).`,
        );
      }
      await delay(this.#clock, LEADER_POLL_MS);
    }
  }

  /** Kills all processes. Acknowledged writes are on disk already. */
  async close(): Promise<void> {
    this.#cluster.kill();
    await this.#cluster.close();
    for (const name of this.#names) this.resume(name);
    this.#links.close();
  }

  get #names(): readonly string[] {
    return [...this.replicas, ...this.apiServers];
  }

  #checkName(name: string): void {
    if (this.#names.includes(name)) return;
    throw new CommandError(`Unknown member "${name}". Members: ${this.#names.join(', ')}.`);
  }

  #pidOf(name: string): number | undefined {
    return this.#cluster.control.processes.find((each) => each.name === name && each.pid > 0)?.pid;
  }

  /** Starts the process unless it runs. After a timeout it keeps trying to get ready. */
  async #ensureStarted(name: string, timeoutMs: number): Promise<void> {
    if (this.#pidOf(name) === undefined) this.#starts.set(name, this.#revive(name));
    const start = this.#starts.get(name);
    if (start === undefined) return;
    await new Promise((resolve, reject) => {
      const cancel = this.#clock.after(timeoutMs, () => {
        const hint = this.apiServers.includes(name) ? ': it needs a quorum of replicas' : '';
        reject(new CommandError(`${name} is not ready after ${timeoutMs} ms${hint}.`));
      });
      start.finally(cancel).then(resolve, reject);
    });
  }

  async #revive(name: string): Promise<void> {
    const { failure } = await this.#cluster.control.revive(name);
    if (failure !== undefined) throw new CommandError(`Cannot restart ${name}: ${failure}`);
  }

  async #openLinks(from: string): Promise<LinkPorts> {
    const ports: LinkPorts = {};
    for (const { name, address } of this.#access.members) {
      if (name !== from) ports[address] = await this.#links.open(from, name, address);
    }
    return ports;
  }

  /** By name, of the replicas that respond. */
  async #statuses(): Promise<ReadonlyMap<string, MemberStatus>> {
    const { network, members } = this.#access;
    const live = members.filter(
      ({ name }) => this.#pidOf(name) !== undefined && !this.#paused.has(name),
    );
    const statuses = new Map<string, MemberStatus>();
    if (live.length === 0) return statuses;
    const endpoints = live.map(({ address }) => address);
    const { random } = systemRandom();
    const client = createKvClient({ network, endpoints, random, clock: this.#clock });
    const responses = await client.endpointStatus();
    client.close();
    for (const [index, { name }] of live.entries()) {
      const response = responses[index];
      if (response?.reachable === true) statuses.set(name, response.status);
    }
    return statuses;
  }

  #leadsQuorum(name: string, statuses: ReadonlyMap<string, MemberStatus>): boolean {
    const own = statuses.get(name);
    if (own?.role !== 'leader') return false;
    const supporters = [...statuses].filter(
      ([other, { leaderId }]) => leaderId === own.leaderId && this.#areConnected(name, other),
    );
    return supporters.length > this.replicas.length / 2;
  }

  #areConnected(one: string, other: string): boolean {
    return this.#partitions.every(({ group }) => group.includes(one) === group.includes(other));
  }
}
