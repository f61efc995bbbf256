/**
 * The cluster of `keelson up`, prepared for faults: each process has a preloaded hook, and reaches
 * the replicas through links. All keelson commands work on its directory.
 */
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import { delay } from '../../base/ports/clock';
import { reserveAddress } from '../../base/test-support/free-ports';
import { createKvClient, type AbortableKvClient } from '../../store/wire';
import type { Cluster, ClusterHost, ClusterInfo } from '../../supervisor/cluster';
import { apiServerNames, type ClusterOptions } from '../../setup/settings/cluster-options';
import type { NamedMember } from '../../setup/settings/options';
import { dataPaths, makePrivateDirectory } from '../../setup/data-dir/data-directory';
import { prepareCluster } from '../../supervisor/start-cluster';
import { openStoreAccess, type StoreAccess } from '../../setup/connect/store-access';
import type { ChildEvents, ChildSpec, RunningChild } from '../../supervisor/children/child-process';
import type { StartResult, SupervisedChild } from '../../supervisor/children/supervised-child';
import { ConditionFiles } from './condition-files';
import { bothWays, Cuts } from './cuts';
import { ReplicaDisks } from './disk/replica-disks';
import { findLeader } from './find-leader';
import type { Guard } from './guard';
import { Holds } from './holds';
import type { Lift } from './layers';
import { Links } from './links';
import { routedNodeArgs, Routes } from './routes';

const LOOK_MS = 50;

/** What a cluster needs of its links. */
export type MemberLinks = Pick<
  Links,
  'open' | 'impose' | 'reset' | 'halfOpen' | 'closeTo' | 'close'
>;

/** The arguments of a cluster's constructor. */
export interface ClusterParts<ItsLinks> {
  readonly supervised: Cluster;
  readonly options: ClusterOptions;
  readonly guard: Guard;
  readonly links: ItsLinks;
}

/** A cluster with the controls that faults use. */
export class FaultyCluster<ItsLinks extends MemberLinks = MemberLinks> {
  readonly dataDir: string;
  readonly apiServers: readonly string[];
  /** The supervisor's view, with the members' addresses. */
  readonly supervised: Cluster;
  readonly links: ItsLinks;
  readonly cuts: Cuts;
  readonly holds: Holds;
  readonly conditions: ConditionFiles;
  /** Set after `simulateDisks`. */
  disks: ReplicaDisks | undefined;
  protected readonly access: StoreAccess;
  protected readonly guard: Guard;
  /** For the harness's own files. */
  protected readonly folder: string;
  readonly #restarts: boolean;
  readonly #routes: Routes;
  readonly #clock = new RealClock();
  readonly #random = systemRandom().random;
  readonly #closed = new AbortController();
  /** What `kill`, `pause` and `partition` have done. */
  readonly #done = new Set<{ kind: string; names: readonly string[]; lift: Lift }>();
  readonly #offDisk = new Set<string>();
  #simulating: Promise<ReplicaDisks> | undefined;
  #lastReplica: number;

  protected constructor({ supervised, options, guard, links }: ClusterParts<ItsLinks>) {
    this.dataDir = dataPaths(options.dataDir).root;
    this.apiServers = apiServerNames(options);
    this.supervised = supervised;
    this.links = links;
    this.cuts = new Cuts(links);
    this.holds = new Holds((name) => supervised.child(name));
    this.folder = join(this.dataDir, 'conditions');
    makePrivateDirectory(this.folder);
    this.conditions = new ConditionFiles(this.folder);
    this.access = openStoreAccess({ dataDir: this.dataDir });
    this.guard = guard;
    this.#restarts = options.restart;
    this.#routes = new Routes(this.dataDir, links);
    this.#lastReplica = Math.max(...this.replicas.map((name) => Number(/\d*$/.exec(name)?.[0])));
  }

  /**
   * Prepares the data directory of a cluster in which nothing restarts by itself. Its links run in
   * this thread, which must therefore not block. The caller starts and closes it.
   */
  static async prepare(
    given: Omit<ClusterOptions, 'restart'>,
    guard: Guard,
    host: Omit<ClusterHost, 'nodeArgs' | 'start'> = {},
  ): Promise<FaultyCluster<Links>> {
    const options = { ...given, restart: false };
    const supervised = await prepareCluster(options, {
      ...host,
      nodeArgs: ['--require', builtPath('testing/faults/member-hook.ts'), ...routedNodeArgs()],
      start: (spec, events) => cluster.startChild(spec, events),
    });
    const links = new Links();
    const cluster: FaultyCluster<Links> = new FaultyCluster({ supervised, options, guard, links });
    return cluster;
  }

  /** Resolves when ready, or with undefined if it was closed first. */
  async start(): Promise<ClusterInfo | undefined> {
    await this.#routes.connect(this.names, this.supervised.members);
    return this.supervised.start();
  }

  /** The replicas that belong to the cluster now. */
  get replicas(): readonly string[] {
    return this.supervised.members.map(({ name }) => name);
  }

  /** The replicas and the API servers. */
  get names(): readonly string[] {
    return [...this.replicas, ...this.apiServers];
  }

  /** Aborts at `close`. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The process of a replica or an API server. */
  process(name: string): SupervisedChild {
    this.checkName(name);
    const child = this.supervised.child(name);
    if (child === undefined) throw new CommandError(`${name} has no process.`);
    return child;
  }

  checkName(name: string): void {
    if (this.names.includes(name)) return;
    throw new CommandError(`Unknown member "${name}". Members: ${this.names.join(', ')}.`);
  }

  /** Where a replica keeps its data. */
  directoryOf(replica: string): string {
    return dataPaths(this.dataDir).member(replica);
  }

  /** A client of all replicas, or only of `replica`. It passes no link. The caller closes it. */
  storeClient({ replica }: { readonly replica?: string } = {}): AbortableKvClient {
    const { members } = this.supervised;
    const chosen = members.filter(({ name }) => replica === undefined || name === replica);
    return createKvClient({
      network: this.access.network,
      clock: this.#clock,
      random: this.#random.fork(`client ${this.#random.unit()}`),
      endpoints: chosen.map(({ address }) => address),
      followsMembers: replica === undefined,
    });
  }

  /** Sends SIGKILL, and waits for the exit. */
  async kill(name: string): Promise<void> {
    this.checkName(name);
    this.#done.add({ kind: 'kill', names: [name], lift: this.holds.keepDown([name]) });
    const exit = this.holds.end([name], 'SIGKILL');
    this.#undo(name, 'pause');
    await exit;
  }

  /** Kills the process if it runs, starts it again, and waits until it is ready. */
  async restart(name: string, timeoutMs: number): Promise<void> {
    await this.kill(name);
    this.#undo(name, 'kill');
    if (this.holds.isHeld(name)) {
      throw new CommandError(`${name} stays down or paused until its injected fault is undone.`);
    }
    await this.ensureStarted(name, timeoutMs);
  }

  pause(name: string): void {
    if (this.process(name).pid === undefined) {
      throw new CommandError(`Cannot pause ${name}: it is not running.`);
    }
    this.#done.add({ kind: 'pause', names: [name], lift: this.holds.pause(name) });
  }

  resume(name: string): void {
    this.checkName(name);
    this.#undo(name, 'pause');
  }

  /** Silently holds all traffic between the group and the other processes. */
  partition(group: readonly string[]): void {
    for (const name of group) this.checkName(name);
    const others = this.names.filter((name) => !group.includes(name));
    if (group.length === 0 || others.length === 0) {
      throw new CommandError('A partition needs at least one member on each side.');
    }
    const lift = this.cuts.add(bothWays(group, others));
    this.#done.add({ kind: 'partition', names: group, lift });
  }

  /** The members that are dead, paused or in the group of a partition. */
  get faulty(): readonly string[] {
    return this.names.filter((name) => {
      const child = this.supervised.child(name);
      const isDown = child !== undefined && (child.pid === undefined || child.isPaused);
      return isDown || [...this.#done].some(({ names }) => names.includes(name));
    });
  }

  /** The API servers that respond. If some of them reach a majority of the replicas, only those. */
  get liveApiServers(): readonly string[] {
    const running = this.apiServers.filter((name) => {
      const child = this.supervised.child(name);
      return child?.isReady === true && !child.isPaused;
    });
    const connected = running.filter((name) => {
      const reached = this.replicas.filter((replica) => this.cuts.areConnected(name, replica));
      return reached.length > this.replicas.length / 2;
    });
    return connected.length > 0 ? connected : running;
  }

  /** Undoes what `kill`, `pause` and `partition` did, and waits for nothing. */
  lift(): void {
    for (const { lift } of this.#done) lift();
    this.#done.clear();
  }

  /** Undoes every kill, pause and partition, and waits for the processes that nothing holds. */
  async heal(timeoutMs: number): Promise<void> {
    this.lift();
    const names = this.names.filter((name) => this.supervised.child(name) !== undefined);
    await Promise.all(names.map((name) => this.ensureStarted(name, timeoutMs)));
  }

  /** Waits for a leader that a connected quorum follows, and returns its name. */
  leader(timeoutMs: number): Promise<string> {
    return findLeader(this, timeoutMs);
  }

  /** Why a member does not respond: how its process ended, with its last message. */
  whyDown(name: string): string {
    const child = this.supervised.child(name);
    if (child === undefined) return 'removed';
    if (child.pid !== undefined) return child.isPaused ? 'paused' : 'not responding';
    const { how = 'not started', lastMessage } = child.lastEnd ?? {};
    return lastMessage === undefined ? how : `${how}: ${lastMessage}`;
  }

  /** Starts the process unless it runs or is held. After a timeout it keeps trying to get ready. */
  async ensureStarted(name: string, timeoutMs: number): Promise<void> {
    const child = this.process(name);
    this.holds.revive(name);
    if (this.holds.isHeld(name)) return;
    const { failure } = await new Promise<StartResult>((resolve, reject) => {
      const cancel = this.#clock.after(timeoutMs, () => {
        const hint = this.apiServers.includes(name) ? ': it needs a quorum of replicas' : '';
        reject(new CommandError(`${name} is not ready after ${timeoutMs} ms${hint}.`));
      });
      child.started().finally(cancel).then(resolve, reject);
    });
    if (failure !== undefined) throw new CommandError(`Cannot restart ${name}: ${failure}`);
  }

  /** Resolves when a replica that was started is ready, or has no prospect of it. */
  async whenUp(replica: string): Promise<void> {
    const child = this.supervised.child(replica);
    if (this.holds.isHeld(replica)) return;
    await (this.#restarts ? child?.ready() : child?.started());
  }

  /** Puts each replica on a simulated disk from its next start, if a C compiler allows that. */
  async simulateDisks(): Promise<ReplicaDisks> {
    this.disks = await (this.#simulating ??= ReplicaDisks.create(this.folder));
    return this.disks;
  }

  /** Whether a replica was last started before `simulateDisks`. */
  isOffDisk(replica: string): boolean {
    return this.#offDisk.has(replica);
  }

  /** Allocates a name and an address for a new replica, and opens the links to and from it. */
  async prepareReplica(): Promise<NamedMember> {
    const name = `replica-${++this.#lastReplica}`;
    const replica = { name, address: await reserveAddress() };
    await this.#routes.connect([name], this.supervised.members);
    await this.#routes.connect(this.names, [replica]);
    return replica;
  }

  /** Resolves when the process of a removed member has exited, and closes its links. */
  async left(replica: string): Promise<void> {
    while (this.supervised.child(replica) !== undefined) {
      this.closed.throwIfAborted();
      await delay(this.#clock, LOOK_MS);
    }
    this.links.closeTo(replica);
    this.disks?.detach(replica);
  }

  /** Kills all processes. Acknowledged writes are on disk already. */
  async close(): Promise<void> {
    this.#closed.abort(new CommandError('The cluster was stopped.'));
    this.supervised.kill();
    await this.supervised.close();
    this.links.close();
    (await this.#simulating)?.close();
  }

  /** Starts a process with its conditions and its disk. */
  protected startChild(spec: ChildSpec, events: ChildEvents): RunningChild {
    const { name, role } = spec;
    if (this.disks === undefined) this.#offDisk.add(name);
    else this.#offDisk.delete(name);
    const disk = role === 'replica' ? this.disks?.prepare(name, this.directoryOf(name)) : undefined;
    const libraries = [spec.env['LD_PRELOAD'], disk?.['LD_PRELOAD']].filter(Boolean);
    const env = {
      ...spec.env,
      ...disk,
      ...(libraries.length > 0 && { LD_PRELOAD: libraries.join(':') }),
      ...this.conditions.prepare(name),
    };
    // A paused process cannot notice that its parent died.
    return this.guard.startChild({ ...spec, env }, events);
  }

  #undo(name: string, kind: string): void {
    for (const done of this.#done) {
      if (done.kind !== kind || !done.names.includes(name)) continue;
      this.#done.delete(done);
      done.lift();
    }
  }
}
