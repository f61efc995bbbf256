/**
 * The cluster of `keelson up`, prepared for the faults of the cluster test: each process has a
 * preloaded hook, and reaches the others through the harness's links. All keelson commands work on
 * its directory.
 */
import { connect, type ClientHttp2Session } from 'node:http2';
import { join } from 'node:path';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { RealClock, systemRandom } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { delay } from '../../../base/ports/clock';
import type { Cluster } from '../../../supervisor/cluster';
import { apiServerNames, apiUrl, LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { prepareCluster } from '../../../supervisor/start-cluster';
import { dataPaths, makePrivateDirectory } from '../../../setup/data-dir/data-directory';
import { Guard } from '../../../testing/faults/guard';
import { routedNodeArgs, Routes } from '../../../testing/faults/routes';
import type { NamedMember } from '../../../setup/settings/options';
import { pkiPaths, readPem } from '../../../setup/pki/pki';
import type { PROFILES } from '../../../runtime/replica/start-replica';
import { openStoreAccess, type StoreAccess } from '../../../setup/connect/store-access';
import type {
  ChildEnd,
  ChildEvents,
  ChildSpec,
  RunningChild,
} from '../../../supervisor/children/child-process';
import type { SupervisedChild } from '../../../supervisor/children/supervised-child';
import type { StoreTuning } from '../../../store/tuning';
import { createKvClient, type AbortableKvClient } from '../../../store/wire';
import { CONDITIONS_VARIABLE, SOUND, writeConditions, type Conditions } from '../../../testing/faults/conditions';
import { ReplicaDisks } from '../../../testing/faults/disk/replica-disks';
import { withOpenFilesMax } from './open-files-max';
import { NativePauses } from './preemption/native-pauses';
import type { AdminIdentity, ApiServerPlace, RunningCluster, TlsEndpoint } from './running-cluster';
import { StoreHook } from './store-hook';
import { ThreadedLinks } from './threaded-links';

/** The size, location and settings of a test cluster. */
export interface TestClusterOptions {
  /** Must be empty or missing. */
  readonly dataDir: string;
  readonly replicas: number;
  readonly apiServers: number;
  /** Raft's timing profile. */
  readonly profile: keyof typeof PROFILES;
  /** Intercepts the replicas' file operations, which needs a C compiler. */
  readonly hasDisks?: boolean;
  /** Lets `preempt` reach native threads too, if there is a C compiler. */
  readonly hasNativePauses?: boolean;
  /** The limit on descriptors with which each process starts. */
  readonly openFilesMax?: number | undefined;
  /** The replicas' thresholds, if not those of production. */
  readonly tuning?: StoreTuning | undefined;
  /** Removes the directory when the cluster ends, even after a crash. */
  readonly isTemporary?: boolean;
}

/** An exit that the harness did not request. It may reveal a bug. */
export interface OwnEnd {
  readonly name: string;
  readonly atMs: number;
  /** For example, `exit code 1: Cannot …`. */
  readonly how: string;
}

const LOOK_MS = 50;
const hookPath = (): string => builtPath('testing/faults/condition-hooks.ts');
/** A constant delay, so that a replica is back soon after its disk is repaired. */
const BACKOFF = { firstMs: 300, maxMs: 300 };
/** The checker must know every write to the PodDisruptionBudgets that a workload uses. */
const CONTROLLERS = ['*', '-disruption-budgets'];
/**
 * No workload changes a webhook or policy. Renewing their lease would put a linearizable read
 * before a write, and on a busy machine the two together exceed the clients' deadline.
 */
const NO_ADMISSION_LEASE = '--apiserver-count=1';

/** A running cluster, with the controls that faults use. */
export class TestCluster implements RunningCluster {
  readonly dataDir: string;
  readonly links = new ThreadedLinks();
  readonly ownEnds: OwnEnd[] = [];
  readonly admin: AdminIdentity;
  /** Set if `hasDisks` was given. */
  readonly disks: ReplicaDisks | undefined;
  /** The replicas whose WAL a fault has damaged. */
  readonly damagedLogs = new Set<string>();
  /** The replicas that were ready, have exited with code 0, and have not started again. */
  readonly stoppedCleanly = new Set<string>();
  /** Called when a replica joins them, before it can start again. */
  onCleanStop: ((replica: string) => void) | undefined;
  isPreempted = false;
  readonly storeHook: StoreHook;
  /** Set if the replicas have other thresholds than those of production. */
  readonly tuning: StoreTuning | undefined;
  readonly #nativePauses: NativePauses | undefined;
  readonly #openFilesMax: number | undefined;
  readonly #cluster: Cluster;
  readonly #access: StoreAccess;
  readonly #routes: Routes;
  readonly #guard = new Guard();
  readonly #random = systemRandom().random;
  readonly #clock = new RealClock();
  readonly #lastRuns = new Map<string, RunningChild>();
  readonly #conditions = new Map<string, Conditions>();
  /** By name. Port 0 would yield ports that the system may reassign while a server is down. */
  readonly #apiAddresses = new Map<string, string>();
  #lastReplica: number;

  private constructor(options: TestClusterOptions, cluster: Cluster) {
    const { root, pki } = dataPaths(options.dataDir);
    const { apiAuthority, admin } = pkiPaths(pki);
    this.dataDir = root;
    this.admin = {
      ca: readPem(apiAuthority.certificate),
      cert: readPem(admin.certificate),
      key: readPem(admin.key),
    };
    this.#cluster = cluster;
    this.#access = openStoreAccess({ dataDir: root });
    this.#routes = new Routes(root, this.links);
    this.#lastReplica = options.replicas;
    if (options.isTemporary === true) this.#guard.temporary(root);
    makePrivateDirectory(join(root, 'conditions'));
    this.storeHook = new StoreHook(join(root, 'conditions'));
    this.tuning = options.tuning;
    if (options.hasDisks === true) this.disks = new ReplicaDisks(join(root, 'conditions'));
    if (options.hasNativePauses === true) {
      this.#nativePauses = new NativePauses(join(root, 'conditions'));
    }
    this.#openFilesMax = options.openFilesMax;
  }

  /** Resolves when it is ready. On failure, nothing is left running. */
  static async start(options: TestClusterOptions): Promise<TestCluster> {
    const { dataDir, replicas, apiServers: apiservers, profile } = options;
    const settings = { ...LOCAL_DEFAULTS, dataDir, replicas, apiservers, controllers: CONTROLLERS };
    const prepared = await prepareCluster(settings, {
      profile,
      nodeArgs: ['--enable-source-maps', '--require', hookPath(), ...routedNodeArgs()],
      backoff: BACKOFF,
      start: (spec, events) => cluster.#startChild(spec, events),
      onCrash: (name, how) => void cluster.ownEnds.push({ name, how, atMs: performance.now() }),
    });
    const cluster: TestCluster = new TestCluster(options, prepared);
    try {
      for (const name of apiServerNames(settings)) {
        cluster.#apiAddresses.set(name, await reserveAddress());
      }
      await cluster.#routes.connect(cluster.names, prepared.members);
      await prepared.start();
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  get apiServers(): readonly ApiServerPlace[] {
    return [...this.#apiAddresses].map(([name, address]) => ({ name, url: apiUrl(address) }));
  }

  get replicas(): readonly string[] {
    return this.#cluster.members.map(({ name }) => name);
  }

  /** The replicas and the API servers. */
  get names(): readonly string[] {
    return [...this.replicas, ...this.#apiAddresses.keys()];
  }

  storeClient({ replica }: { readonly replica?: string } = {}): AbortableKvClient {
    const { members } = this.#cluster;
    const chosen = members.filter(({ name }) => replica === undefined || name === replica);
    return createKvClient({
      network: this.#access.network,
      clock: this.#clock,
      random: this.#random.fork(`client ${this.#random.unit()}`),
      endpoints: chosen.map(({ address }) => address),
      followsMembers: replica === undefined,
    });
  }

  etcdSession(): ClientHttp2Session {
    const { url, tls } = this.endpointOf(this.#random.pick(this.replicas));
    return connect(url, tls);
  }

  /** How to connect to a replica or an API server. */
  endpointOf(name: string): TlsEndpoint {
    const member = this.#cluster.members.find((each) => each.name === name);
    if (member === undefined) {
      return { url: apiUrl(this.#apiAddresses.get(name) ?? ''), tls: this.admin };
    }
    const { identity, peerName: servername } = this.#access.tls ?? {};
    const tls = { ca: identity?.authority, cert: identity?.certificate, key: identity?.key };
    return { url: `https://${member.address}`, tls: { ...tls, servername } };
  }

  /** The process of a replica or an API server. */
  process(name: string): SupervisedChild {
    const child = this.#cluster.child(name);
    if (child === undefined) throw new Error(`Cannot find ${name} in the cluster`);
    return child;
  }

  /** Signals a process if it runs, unless a fault has paused it: that pause must stay in force. */
  signal(name: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.#cluster.child(name)?.isPaused !== true) this.#lastRuns.get(name)?.kill(signal);
  }

  /** Where a replica keeps its data. */
  directoryOf(replica: string): string {
    return dataPaths(this.dataDir).member(replica);
  }

  /** Updates the faults that the hook injects inside a process. */
  afflict(name: string, change: Partial<Conditions>): void {
    const conditions = { ...SOUND, ...this.#conditions.get(name), ...change };
    this.#conditions.set(name, conditions);
    writeConditions(this.#conditionsFile(name), conditions);
  }

  /** Starts random pauses in all threads of all processes, or ends them with the seed 0. */
  preempt(pauseSeed: number): void {
    this.isPreempted = pauseSeed !== 0;
    this.#nativePauses?.setSeed(pauseSeed);
    for (const name of this.names) this.afflict(name, { pauseSeed });
  }

  /** Allocates a name and an address for a new replica, and opens the links to and from it. */
  async prepareReplica(): Promise<NamedMember> {
    const name = `replica-${++this.#lastReplica}`;
    const replica = { name, address: await reserveAddress() };
    await this.#routes.connect([name], this.#cluster.members);
    await this.#routes.connect(this.names, [replica]);
    return replica;
  }

  /** Resolves when the process of a removed member has exited, and closes its links. */
  async left(replica: string): Promise<void> {
    while (this.#cluster.child(replica) !== undefined) await delay(this.#clock, LOOK_MS);
    this.links.closeTo(replica);
    this.disks?.detach(replica);
  }

  /** Registers a mount, to be unmounted when the cluster ends. */
  noteMount(path: string): void {
    this.#guard.mounted(path);
  }

  /** Starts a process that is no part of the cluster, but has its hook and ends with it. */
  startBeside(spec: ChildSpec, events: ChildEvents): RunningChild {
    this.afflict(spec.name, SOUND);
    const env = { ...spec.env, [CONDITIONS_VARIABLE]: this.#conditionsFile(spec.name) };
    const args = (): string[] => ['--require', hookPath(), ...spec.args()];
    return this.#guard.startChild({ ...spec, env, args }, events);
  }

  /** Kills all processes, in any state. The directory stays unless it is temporary. */
  async destroy(): Promise<void> {
    this.#cluster.kill();
    await this.#cluster.close();
    this.links.close();
    this.disks?.close();
    await this.#guard.release();
  }

  #startChild(spec: ChildSpec, events: ChildEvents): RunningChild {
    const { name, role } = spec;
    if (!this.#conditions.has(name)) this.afflict(name, SOUND);
    const address = this.#apiAddresses.get(name);
    const flags = address === undefined ? [] : [`--listen=${address}`, NO_ADMISSION_LEASE];
    const pauses = this.#nativePauses?.environment;
    const disk = role === 'replica' ? this.disks?.prepare(name, this.directoryOf(name)) : undefined;
    const libraries = [pauses?.['LD_PRELOAD'], disk?.['LD_PRELOAD']].filter(Boolean);
    const env = {
      ...spec.env,
      ...pauses,
      ...disk,
      ...(role === 'replica' && this.storeHook.environment(this.tuning)),
      ...(libraries.length > 0 && { LD_PRELOAD: libraries.join(':') }),
      [CONDITIONS_VARIABLE]: this.#conditionsFile(name),
    };
    const hooked = { ...spec, env, args: () => [...spec.args(), ...flags] };
    const running = this.#guard.startChild(
      withOpenFilesMax(hooked, this.#openFilesMax),
      role === 'replica' ? this.#notingCleanStop(name, events) : events,
    );
    this.#lastRuns.set(name, running);
    return running;
  }

  #notingCleanStop(replica: string, events: ChildEvents): ChildEvents {
    this.stoppedCleanly.delete(replica);
    // Before it is ready, it may not have repaired what an earlier crash left.
    let wasReady = false;
    const onReady: ChildEvents['onReady'] = (places) => {
      wasReady = true;
      events.onReady(places);
    };
    const onEnd = (end: ChildEnd): void => {
      if (wasReady && end.how === 'exit code 0' && this.replicas.includes(replica)) {
        this.stoppedCleanly.add(replica);
        this.onCleanStop?.(replica);
      }
      events.onEnd(end);
    };
    return { ...events, onReady, onEnd };
  }

  #conditionsFile(name: string): string {
    return join(this.dataDir, 'conditions', `${name}.json`);
  }
}
