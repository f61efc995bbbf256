/**
 * The cluster of `keelson up`, with processes that can be killed, paused and partitioned. Each
 * connection to a replica passes through a link in this thread, which must therefore not block.
 */
import { CommandError } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import { delay } from '../../base/ports/clock';
import type { MemberStatus } from '../../store';
import { createKvClient } from '../../store/wire';
import type { Cluster, ClusterHost, ClusterInfo } from '../../supervisor/cluster';
import { apiServerNames, type ClusterOptions } from '../../setup/settings/cluster-options';
import { prepareCluster } from '../../supervisor/start-cluster';
import { openStoreAccess, type StoreAccess } from '../../setup/connect/store-access';
import type { StartResult, SupervisedChild } from '../../supervisor/children/supervised-child';
import type { Guard } from './guard';
import { Links } from './links';
import { routedNodeArgs, Routes } from './routes';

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
  readonly #access: StoreAccess;
  readonly #routes: Routes;
  readonly #clock = new RealClock();
  readonly #links = new Links();
  readonly #partitions: Partition[] = [];

  private constructor(cluster: Cluster, options: ClusterOptions) {
    this.#cluster = cluster;
    this.#routes = new Routes(options.dataDir, this.#links);
    this.#access = openStoreAccess({ dataDir: options.dataDir });
    this.replicas = this.#access.members.map(({ name }) => name);
    this.apiServers = apiServerNames(options);
  }

  /** Prepares the data directory. The caller starts and closes the cluster. */
  static async prepare(
    given: Omit<ClusterOptions, 'restart'>,
    guard: Guard,
    host: Pick<ClusterHost, 'log' | 'profile'> = {},
  ): Promise<FaultyCluster> {
    const options = { ...given, restart: false };
    const cluster = await prepareCluster(options, {
      ...host,
      nodeArgs: routedNodeArgs(),
      // A paused process cannot notice that its parent died.
      start: (spec, events) => guard.startChild(spec, events),
    });
    return new FaultyCluster(cluster, options);
  }

  /** Resolves when ready, or with undefined if it was closed first. */
  async start(): Promise<ClusterInfo | undefined> {
    await this.#routes.connect(this.#names, this.#access.members);
    return this.#cluster.start();
  }

  /** Sends SIGKILL, and waits for the exit. */
  async kill(name: string): Promise<void> {
    await this.#child(name).kill();
  }

  /** Kills the process if it runs, starts it again, and waits until it is ready. */
  async restart(name: string, timeoutMs: number): Promise<void> {
    await this.kill(name);
    await this.#ensureStarted(name, timeoutMs);
  }

  pause(name: string): void {
    const child = this.#child(name);
    if (child.pid === undefined) throw new CommandError(`Cannot pause ${name}: it is not running.`);
    child.pause();
  }

  resume(name: string): void {
    this.#child(name).resume();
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

  /** The members that are dead, paused or in the group of a partition. */
  get faulty(): readonly string[] {
    return this.#names.filter((name) => {
      const child = this.#cluster.child(name);
      const isDown = child !== undefined && (child.pid === undefined || child.isPaused);
      return isDown || this.#partitions.some(({ group }) => group.includes(name));
    });
  }

  /** The API servers that respond. If some of them reach a majority of the replicas, only those. */
  get liveApiServers(): readonly string[] {
    const running = this.apiServers.filter((name) => {
      const child = this.#cluster.child(name);
      return child?.isReady === true && !child.isPaused;
    });
    const connected = running.filter((name) => {
      const reached = this.replicas.filter((replica) => this.#areConnected(name, replica));
      return reached.length > this.replicas.length / 2;
    });
    return connected.length > 0 ? connected : running;
  }

  /** Lifts all partitions, resumes the paused processes and restarts the dead ones. */
  async heal(timeoutMs: number): Promise<void> {
    for (const { lift } of this.#partitions.splice(0)) lift();
    const names = this.#names.filter((name) => this.#cluster.child(name) !== undefined);
    for (const name of names) this.resume(name);
    await Promise.all(names.map((name) => this.#ensureStarted(name, timeoutMs)));
  }

  /** Waits for a leader that a connected quorum follows, and returns its name. */
  async leader(timeoutMs: number): Promise<string> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    for (;;) {
      const statuses = await this.#statuses();
      const leader = this.replicas.find((name) => this.#leadsQuorum(name, statuses));
      if (leader !== undefined) return leader;
      if (this.#clock.monotonicMs() >= deadlineMs) {
        const roles = this.replicas.map(
          (name) => `${name}: ${statuses.get(name)?.role ?? `down (${this.whyDown(name)})`}`,
        );
        throw new CommandError(
          `No leader has a quorum after ${timeoutMs} ms (${roles.join(', ')}).`,
        );
      }
      await delay(this.#clock, LEADER_POLL_MS);
    }
  }

  /** Why a member does not respond: how its process ended, with its last message. */
  whyDown(name: string): string {
    const child = this.#cluster.child(name);
    if (child === undefined) return 'removed';
    if (child.pid !== undefined) return child.isPaused ? 'paused' : 'not responding';
    const { how = 'not started', lastMessage } = child.lastEnd ?? {};
    return lastMessage === undefined ? how : `${how}: ${lastMessage}`;
  }

  /** Kills all processes. Acknowledged writes are on disk already. */
  async close(): Promise<void> {
    this.#cluster.kill();
    await this.#cluster.close();
    this.#links.close();
  }

  get #names(): readonly string[] {
    return [...this.replicas, ...this.apiServers];
  }

  #checkName(name: string): void {
    if (this.#names.includes(name)) return;
    throw new CommandError(`Unknown member "${name}". Members: ${this.#names.join(', ')}.`);
  }

  #child(name: string): SupervisedChild {
    this.#checkName(name);
    const child = this.#cluster.child(name);
    if (child === undefined) throw new CommandError(`${name} was removed from the cluster.`);
    return child;
  }

  /** Starts the process unless it runs. After a timeout it keeps trying to get ready. */
  async #ensureStarted(name: string, timeoutMs: number): Promise<void> {
    const child = this.#child(name);
    child.start();
    const { failure } = await new Promise<StartResult>((resolve, reject) => {
      const cancel = this.#clock.after(timeoutMs, () => {
        const hint = this.apiServers.includes(name) ? ': it needs a quorum of replicas' : '';
        reject(new CommandError(`${name} is not ready after ${timeoutMs} ms${hint}.`));
      });
      child.started().finally(cancel).then(resolve, reject);
    });
    if (failure !== undefined) throw new CommandError(`Cannot restart ${name}: ${failure}`);
  }

  /** By name, of the replicas that respond. */
  async #statuses(): Promise<ReadonlyMap<string, MemberStatus>> {
    const { network, members } = this.#access;
    const live = members.filter(({ name }) => {
      const child = this.#cluster.child(name);
      return child?.pid !== undefined && !child.isPaused;
    });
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
