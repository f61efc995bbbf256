/**
 * A local cluster of real processes for fault injection. It has the same files, certificates and
 * members as `keelson up` creates, but each process has a preloaded hook and reaches the others
 * through the harness's proxies. All keelson commands work on its directory.
 */
import { join } from 'node:path';
import { delay } from '../../base/ports/clock';
import { installNativeCrc32, RealClock, systemRandom } from '../../base/node';
import type { ChildSpec } from '../../runtime/supervisor/child-process';
import {
  freeAddress,
  type ClusterMember,
  type DataPaths,
} from '../../runtime/data-dir/data-directory';
import { CommandError } from '../../base/failure';
import { builtPath } from '../../base/node/package-info';
import type { PROFILES } from '../../runtime/replica/start-replica';
import { openStoreAccess, type StoreAccess } from '../../runtime/store-access';
import { LOOPBACK } from '../../runtime/cluster/options';
import { UpMembers } from '../../runtime/cluster/up-members';
import { createKvClient, type KvClient } from '../../store/wire';
import { makeClusterFiles, readAdmin, writeContexts, type ClusterFiles } from './cluster-files';
import { ClusterProcess, type OwnEnd } from './cluster-process';
import { CONDITIONS_VARIABLE, SOUND, writeConditions, type Conditions } from './conditions';
import { Guard } from '../../runtime/faults/guard';
import type { AdminIdentity, ApiServerPlace, RunningCluster } from './running-cluster';
import { StateSyncs } from './state-syncs';
import { ThreadedLinks } from './threaded-links';

/** The size, location and settings of a test cluster. */
export interface TestClusterOptions {
  /** Must be empty or missing. */
  readonly dataDir: string;
  readonly replicas: number;
  readonly apiServers: number;
  /** Raft's timing profile. */
  readonly profile: keyof typeof PROFILES;
  /** Intercepts LevelDB's syncs, which needs a C compiler. */
  readonly hasStateSyncs?: boolean;
  /** Removes the directory when the cluster ends, even after a crash. */
  readonly isTemporary?: boolean;
}

const LOOK_MS = 50;
/** Startup fails after this many exits. A single one may be only a port collision. */
const START_ENDS_MAX = 3;

/** A running cluster, with the controls that faults use. */
export class TestCluster implements RunningCluster {
  readonly links = new ThreadedLinks();
  /** Processes that ended without being asked to. */
  readonly ownEnds: OwnEnd[] = [];
  readonly admin: AdminIdentity;
  /** Set if `hasStateSyncs` was given. */
  readonly stateSyncs: StateSyncs | undefined;
  readonly #options: TestClusterOptions;
  readonly #paths: DataPaths;
  readonly #members: UpMembers;
  readonly #access: StoreAccess;
  readonly #guard = new Guard();
  readonly #random = systemRandom().random;
  readonly #clock = new RealClock();
  readonly #processes = new Map<string, ClusterProcess>();
  readonly #conditions = new Map<string, Conditions>();
  readonly #apiServers: ApiServerPlace[] = [];
  #lastReplica: number;
  #giveUpStart: (error: CommandError) => void = () => undefined;

  private constructor(options: TestClusterOptions, { paths, cluster }: ClusterFiles) {
    this.#options = options;
    this.#paths = paths;
    this.#lastReplica = options.replicas;
    this.#members = new UpMembers({
      paths,
      clock: this.#clock,
      cluster,
      start: (member) => this.#startReplica(member),
      stop: ({ name }) => this.#removeReplica(name),
      say: () => undefined,
    });
    this.#access = openStoreAccess({ dataDir: paths.root });
    this.admin = readAdmin(paths);
    if (options.isTemporary === true) this.#guard.temporary(paths.root);
    if (options.hasStateSyncs === true) {
      this.stateSyncs = new StateSyncs(join(paths.root, 'conditions'));
    }
  }

  /** Resolves when all processes are ready; rejects if they keep exiting instead. */
  static async start(options: TestClusterOptions): Promise<TestCluster> {
    installNativeCrc32();
    const files = await makeClusterFiles(options, new RealClock(), systemRandom().random);
    const cluster = new TestCluster(options, files);
    try {
      await cluster.#start();
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  get dataDir(): string {
    return this.#paths.root;
  }

  get kubeconfig(): string {
    return this.#paths.kubeconfig;
  }

  get apiServers(): readonly ApiServerPlace[] {
    return this.#apiServers;
  }

  get replicas(): readonly string[] {
    return this.#members.cluster.members.map(({ name }) => name);
  }

  storeClient({ replica }: { readonly replica?: string } = {}): KvClient {
    const { members } = this.#members.cluster;
    const chosen = members.filter(({ name }) => replica === undefined || name === replica);
    return createKvClient({
      network: this.#access.network,
      clock: this.#clock,
      random: this.#random.fork(`client ${this.#random.unit()}`),
      endpoints: chosen.map(({ address }) => address),
      followsMembers: replica === undefined,
    });
  }

  /** The process of a replica or an API server. */
  process(name: string): ClusterProcess {
    const found = this.#processes.get(name);
    if (found === undefined) throw new Error(`Cannot find ${name} in the cluster`);
    return found;
  }

  /** Where a replica keeps its data. */
  directoryOf(replica: string): string {
    return this.#paths.member(replica);
  }

  /** Where LevelDB keeps its files. */
  stateDirectoryOf(replica: string): string {
    return join(this.directoryOf(replica), 'state');
  }

  /** Updates the faults that the hook injects inside a process. */
  afflict(name: string, change: Partial<Conditions>): void {
    const conditions = { ...SOUND, ...this.#conditions.get(name), ...change };
    this.#conditions.set(name, conditions);
    writeConditions(this.#conditionsFile(name), conditions);
  }

  /** Allocates a name and an address for a new replica, and opens the proxies to and from it. */
  async prepareReplica(): Promise<{ readonly name: string; readonly address: string }> {
    const { members } = this.#members.cluster;
    const name = `replica-${++this.#lastReplica}`;
    const taken = new Set(members.map(({ address }) => address));
    const replica = { name, address: await freeAddress(LOOPBACK, this.#random, taken) };
    await this.#connect(name, members);
    await Promise.all([...this.#processes.keys()].map((other) => this.#connect(other, [replica])));
    return replica;
  }

  /** Resolves when the process of a removed member has exited. */
  async left(replica: string): Promise<void> {
    while (this.#processes.has(replica)) await delay(this.#clock, LOOK_MS);
  }

  /** Registers a mount, to be unmounted when the cluster ends. */
  noteMount(path: string): void {
    this.#guard.mounted(path);
  }

  /** Kills all processes, in any state. The directory stays unless it is temporary. */
  async destroy(): Promise<void> {
    this.#members.stop();
    await Promise.all([...this.#processes.values()].map((each) => each.kill()));
    this.links.close();
    await this.#guard.release();
  }

  async #start(): Promise<void> {
    const { members } = this.#members.cluster;
    const taken = new Set(members.map(({ address }) => address));
    for (let number = 1; number <= this.#options.apiServers; number++) {
      const address = await freeAddress(LOOPBACK, this.#random, taken);
      taken.add(address);
      this.#apiServers.push({ name: `apiserver-${number}`, url: `https://${address}` });
    }
    writeContexts(this.#paths, this.#apiServers);
    const hopeless = new Promise<never>((_resolve, reject) => (this.#giveUpStart = reject));
    const names = [...this.replicas, ...this.#apiServers.map(({ name }) => name)];
    await Promise.all(names.map((name) => this.#connect(name, members)));
    for (const member of members) this.#startReplica(member);
    for (const place of this.#apiServers) this.#startApiServer(place);
    const ready = Promise.all([...this.#processes.values()].map((each) => each.ready()));
    await Promise.race([ready, hopeless]);
    this.#members.watch();
  }

  /** Opens the proxies from a process to these replicas. */
  async #connect(
    name: string,
    replicas: readonly Pick<ClusterMember, 'name' | 'address'>[],
  ): Promise<void> {
    const others = replicas.filter((replica) => replica.name !== name);
    const ports = await Promise.all(
      others.map(async (other): Promise<[string, number]> => {
        return [other.address, await this.links.open(name, other.name, other.address)];
      }),
    );
    const before = this.#conditions.get(name)?.ports;
    this.afflict(name, { ports: { ...before, ...Object.fromEntries(ports) } });
  }

  #startReplica({ name }: ClusterMember): void {
    this.#run(name, 'replica', () => {
      const existing = this.#members.hasStarted(name) ? ['--existing'] : [];
      return ['--profile', this.#options.profile, ...existing];
    });
  }

  #startApiServer({ name, url }: ApiServerPlace): void {
    // The checker must know every write to the PodDisruptionBudgets that a workload uses.
    const controllers = '--controllers=*,-disruption-budgets';
    this.#run(name, 'apiserver', () => ['--listen', url.replace('https://', ''), controllers]);
  }

  #run(name: string, role: ChildSpec['role'], args: () => readonly string[]): void {
    const hook = ['--require', builtPath('cluster-test/harness/member-hook.ts')];
    const command = [builtPath('bin/keelson.ts'), role, '--data-dir', this.dataDir, '--name', name];
    const process = new ClusterProcess({
      spec: {
        name,
        role,
        args: () => ['--enable-source-maps', ...hook, ...command, ...args()],
        env: {
          [CONDITIONS_VARIABLE]: this.#conditionsFile(name),
          UV_THREADPOOL_SIZE: '16',
          ...(role === 'replica' &&
            this.stateSyncs?.environment(name, this.stateDirectoryOf(name))),
        },
        logFile: join(this.#paths.logs, `${name}.log`),
      },
      guard: this.#guard,
      onReady: () => this.#members.noteStarted((each) => this.#isReady(each)),
      onOwnEnd: (end) => this.#endedByItself(end),
    });
    this.#processes.set(name, process);
    process.start();
  }

  #endedByItself(end: OwnEnd): void {
    this.ownEnds.push(end);
    if (this.ownEnds.length < START_ENDS_MAX) return;
    this.#giveUpStart(new CommandError(`Cannot start ${end.name}: ${end.how}`));
  }

  async #removeReplica(name: string): Promise<void> {
    await this.process(name).retire();
    this.links.closeTo(name);
    this.#processes.delete(name);
  }

  #isReady(name: string): boolean {
    return this.#processes.get(name)?.state === 'running';
  }

  #conditionsFile(name: string): string {
    return join(this.#paths.root, 'conditions', `${name}.json`);
  }
}
