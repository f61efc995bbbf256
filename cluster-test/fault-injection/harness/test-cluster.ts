/**
 * The faulty cluster as the cluster test runs it. Its supervisor restarts what exits, and it adds
 * what the workloads and the checkers need: fixed API ports, thresholds, and a record of exits.
 */
import { connect, type ClientHttp2Session } from 'node:http2';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { systemRandom } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { apiUrl, LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { prepareCluster } from '../../../supervisor/start-cluster';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { FaultyCluster, type ClusterParts } from '../../../testing/faults/faulty-cluster';
import { Guard } from '../../../testing/faults/guard';
import type { Lift } from '../../../testing/faults/layers';
import { routedNodeArgs } from '../../../testing/faults/routes';
import { pkiPaths, readPem } from '../../../setup/pki/pki';
import type { PROFILES } from '../../../runtime/replica/start-replica';
import type {
  ChildEnd,
  ChildEvents,
  ChildSpec,
  RunningChild,
} from '../../../supervisor/children/child-process';
import type { StoreTuning } from '../../../store/tuning';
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

const hookPath = (): string => builtPath('cluster-test/fault-injection/harness/member-hook.ts');
/** A constant delay, so that a replica is back soon after its disk is repaired. */
const BACKOFF = { firstMs: 300, maxMs: 300 };
/** The checker must know every write to the PodDisruptionBudgets that a workload uses. */
const CONTROLLERS = ['*', '-disruption-budgets'];
/**
 * No workload changes a webhook or policy. Renewing their lease would put a linearizable read
 * before a write, and on a busy machine the two together exceed the clients' deadline.
 */
const NO_ADMISSION_LEASE = '--apiserver-count=1';

/** A running cluster of the cluster test. */
export class TestCluster extends FaultyCluster<ThreadedLinks> implements RunningCluster {
  readonly ownEnds: OwnEnd[] = [];
  readonly admin: AdminIdentity;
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
  readonly #random = systemRandom().random;
  readonly #lastRuns = new Map<string, RunningChild>();
  /** By name. Port 0 would yield ports that the system may reassign while a server is down. */
  readonly #apiAddresses = new Map<string, string>();

  private constructor(parts: ClusterParts<ThreadedLinks>, options: TestClusterOptions) {
    super(parts);
    const { apiAuthority, admin } = pkiPaths(dataPaths(this.dataDir).pki);
    this.admin = {
      ca: readPem(apiAuthority.certificate),
      cert: readPem(admin.certificate),
      key: readPem(admin.key),
    };
    if (options.isTemporary === true) this.guard.temporary(this.dataDir);
    this.storeHook = new StoreHook(this.folder);
    this.tuning = options.tuning;
    if (options.hasNativePauses === true) this.#nativePauses = new NativePauses(this.folder);
    this.#openFilesMax = options.openFilesMax;
  }

  /** Resolves when it is ready. On failure, nothing is left running. */
  static async start(options: TestClusterOptions): Promise<TestCluster> {
    const { dataDir, replicas, apiServers: apiservers, profile } = options;
    const settings = { ...LOCAL_DEFAULTS, dataDir, replicas, apiservers, controllers: CONTROLLERS };
    const supervised = await prepareCluster(settings, {
      profile,
      nodeArgs: ['--enable-source-maps', '--require', hookPath(), ...routedNodeArgs()],
      backoff: BACKOFF,
      start: (spec, events) => cluster.startChild(spec, events),
      onCrash: (name, how) => void cluster.ownEnds.push({ name, how, atMs: performance.now() }),
    });
    const parts = { supervised, options: settings, guard: new Guard(), links: new ThreadedLinks() };
    const cluster: TestCluster = new TestCluster(parts, options);
    try {
      for (const name of cluster.apiServers) {
        cluster.#apiAddresses.set(name, await reserveAddress());
      }
      if (options.hasDisks === true) await cluster.simulateDisks();
      await cluster.start();
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  get apiServerPlaces(): readonly ApiServerPlace[] {
    return [...this.#apiAddresses].map(([name, address]) => ({ name, url: apiUrl(address) }));
  }

  etcdSession(): ClientHttp2Session {
    const { url, tls } = this.endpointOf(this.#random.pick(this.replicas));
    return connect(url, tls);
  }

  /** How to connect to a replica or an API server. */
  endpointOf(name: string): TlsEndpoint {
    const member = this.supervised.members.find((each) => each.name === name);
    if (member === undefined) {
      return { url: apiUrl(this.#apiAddresses.get(name) ?? ''), tls: this.admin };
    }
    const { identity, peerName: servername } = this.access.tls ?? {};
    const tls = { ca: identity?.authority, cert: identity?.certificate, key: identity?.key };
    return { url: `https://${member.address}`, tls: { ...tls, servername } };
  }

  /** Signals a process if it runs, unless a fault has paused it: that pause must stay in force. */
  signal(name: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.supervised.child(name)?.isPaused !== true) this.#lastRuns.get(name)?.kill(signal);
  }

  /** Starts random pauses in all threads of all processes. */
  preempt(pauseSeed: number): Lift {
    this.isPreempted = true;
    this.#nativePauses?.setSeed(pauseSeed);
    const lift = this.conditions.impose(this.names, { pauseSeed });
    return () => {
      this.isPreempted = false;
      this.#nativePauses?.setSeed(0);
      lift();
    };
  }

  /** Registers a mount, to be unmounted when the cluster ends. */
  noteMount(path: string): void {
    this.guard.mounted(path);
  }

  /** Starts a process that is no part of the cluster, but has its hook and ends with it. */
  startBeside(spec: ChildSpec, events: ChildEvents): RunningChild {
    const env = { ...spec.env, ...this.conditions.prepare(spec.name) };
    const args = (): string[] => ['--require', hookPath(), ...spec.args()];
    return this.guard.startChild({ ...spec, env, args }, events);
  }

  /** Kills all processes, in any state. The directory stays unless it is temporary. */
  async destroy(): Promise<void> {
    await this.close();
    await this.guard.release();
  }

  protected override startChild(spec: ChildSpec, events: ChildEvents): RunningChild {
    const { name, role } = spec;
    const address = this.#apiAddresses.get(name);
    const flags = address === undefined ? [] : [`--listen=${address}`, NO_ADMISSION_LEASE];
    const env = {
      ...spec.env,
      ...this.#nativePauses?.environment,
      ...(role === 'replica' && this.storeHook.environment(this.tuning)),
    };
    const hooked = { ...spec, env, args: () => [...spec.args(), ...flags] };
    const running = super.startChild(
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
}
