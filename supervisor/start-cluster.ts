/**
 * A supervised cluster of processes on one machine. Prepares its identity, certificates and ports,
 * starts replicas and API servers in parallel, writes the kubeconfig, and restarts what exits.
 * Output and signal handling are left to the caller.
 */
import { resolve } from 'node:path';
import { assert } from '../base/assert';
import { ConnectionLimit, RealClock } from '../base/node';
import { builtPath } from '../base/node/package-info';
import type { Clock } from '../base/ports/clock';
import type { DirectoryLock } from '../base/ports/disk';
import { auditWarning } from '../runtime/apiserver/audit-options';
import { planBackups, type BackupPlan } from '../backup/schedule/backup-plan';
import type { RunningBackups } from '../backup/schedule/start-backups';
import { startPlannedBackups } from '../backup/schedule/start-planned';
import {
  dataPaths,
  makeDataDirectory,
  readClusterFile,
  requireClusterFile,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { ensureGitIgnore } from '../setup/data-dir/git-ignore';
import { withWholePaths, type EtcdServers } from '../setup/settings/etcd-servers';
import { checkKubeconfigPath } from '../setup/data-dir/kubeconfig';
import { MonitoringFolderWriter } from '../setup/monitoring/folder-writer';
import { ensureCertificates, pkiPaths } from '../setup/pki/pki';
import { ensureSigningKey } from '../setup/pki/service-account-keys';
import type { StartResult, SupervisedChild } from './children/supervised-child';
import { Supervisor } from './children/supervisor';
import { writeAdminKubeconfig, type ClusterAccess } from './admin-kubeconfig';
import type { Cluster, ClusterHost, ClusterInfo, RunningCluster } from './cluster';
import { awaitProcesses } from './await-processes';
import { watchCertificates } from './certificate-renewal';
import { rejectRejectedMajority } from './lost-replicas';
import { KeptPorts } from './kept-ports';
import { openFrontPort, type FrontPort } from './front-port';
import {
  apiServerNames,
  apiUrl,
  etcdOf,
  reachable,
  servingNames,
  type ClusterOptions,
} from '../setup/settings/cluster-options';
import {
  checkBeforeStart,
  checkProcessOptions,
  checkPorts,
  ensureClusterFile,
  takeDirectory,
  type TakenDirectory,
} from './preparation';
import { apiServerSpec, replicaSpec, type ClusterContext } from './processes';
import { reserveReplicaPorts } from './replica-ports';
import { lockIdentity, publishAddresses } from './separate-copy';
import { etcdAccess, UpFileWriter } from '../setup/connect/up-file';
import { UpMembers } from './up-members';

const API_GRACE_MS = 12_000;
const REPLICA_GRACE_MS = 10_000;
const SLOW_START_MS = 10_000;

/** Starts a cluster and waits until it is ready. On failure, nothing is left running. */
export async function startCluster(
  options: ClusterOptions,
  host: ClusterHost = {},
): Promise<RunningCluster> {
  const cluster = await prepareCluster(options, host);
  try {
    const info = await cluster.start();
    assert(info !== undefined, 'a cluster is closed only by its owner');
    return { ...info, close: () => cluster.close() };
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Locks and prepares the data directory, for a caller that may have to interrupt the start. */
export async function prepareCluster(
  options: ClusterOptions,
  host: ClusterHost = {},
): Promise<Cluster> {
  const { nodeArgs = [builtPath('bin/keelson.ts')], profile } = host;
  const warn = (message: string): void => host.log?.(`warning: ${message}`);
  checkProcessOptions(options, warn);
  const plan = planBackups(options.dataDir, options);
  const warning = auditWarning(options);
  if (warning !== undefined) warn(warning);
  const paths = dataPaths(options.dataDir);
  makeDataDirectory(paths);
  const lock = await takeDirectory(paths);
  try {
    const planned = { ...options, backupDir: plan.schedule?.directory };
    const context = { options: planned, paths, directoryId: lock.held.id, nodeArgs, profile };
    const cluster = new SupervisedCluster({ ...context, plan }, lock, host);
    await cluster.prepare();
    // The owner's own `close` reports a failure.
    cluster.lost.catch(() => cluster.close()).catch(() => undefined);
    return cluster;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

type PlannedContext = ClusterContext & { readonly plan: BackupPlan };

class SupervisedCluster implements Cluster {
  readonly lost: Promise<never>;
  readonly #options: ClusterOptions;
  readonly #paths: DataPaths;
  readonly #context: PlannedContext;
  readonly #lock: TakenDirectory;
  readonly #log: (line: string) => void;
  readonly #clock: Clock;
  readonly #etcd: EtcdServers | undefined;
  readonly #kubeconfig: string;
  readonly #upFile: UpFileWriter;
  readonly #monitoring: MonitoringFolderWriter;
  readonly #supervisor: Supervisor;
  readonly #ports: KeptPorts;
  readonly #stop = new AbortController();
  #members: UpMembers | undefined;
  #front: FrontPort | undefined;
  #backups: RunningBackups | undefined;
  /** The locks on the cluster's identity and its ports. */
  readonly #locks: DirectoryLock[] = [];
  #closing: Promise<void> | undefined;
  /** Why the last update of `up.json` or `cluster.json` failed, so that it is logged only once. */
  #notNoted = '';
  #waiters: (() => void)[] = [];

  constructor(context: PlannedContext, lock: TakenDirectory, host: ClusterHost) {
    const { options, paths } = context;
    this.#options = options;
    this.#paths = paths;
    this.#context = context;
    this.#lock = lock;
    this.#log = host.log ?? (() => undefined);
    this.#clock = host.clock ?? new RealClock();
    this.lost = lock.held.whenLost(this.#clock);
    this.#etcd = etcdOf(options);
    this.#kubeconfig =
      options.kubeconfig === undefined ? paths.kubeconfig : resolve(options.kubeconfig);
    this.#ports = new KeptPorts(paths, options, this.#log);
    this.#upFile = new UpFileWriter(paths.up);
    this.#monitoring = new MonitoringFolderWriter(paths, this.#log);
    this.#supervisor = new Supervisor({
      ...host,
      clock: this.#clock,
      restart: options.restart,
      say: this.#log,
      onChange: () => this.#changed(),
    });
  }

  get members(): readonly ClusterMember[] {
    return this.#cluster.members;
  }

  child(name: string): SupervisedChild | undefined {
    return this.#supervisor.child(name);
  }

  async prepare(): Promise<void> {
    if (this.#kubeconfig !== this.#paths.kubeconfig) checkKubeconfigPath(this.#kubeconfig);
    // A busy port must not leave a new cluster behind.
    if (readClusterFile(this.#paths) === undefined) await checkPorts(this.#options);
    const cluster = await ensureClusterFile(this.#options, this.#paths, this.#log);
    ensureGitIgnore(this.#paths, cluster);
    const paths = this.#paths;
    const hasReplicas = this.#etcd === undefined;
    if (hasReplicas) this.#locks.push(await lockIdentity(paths, cluster, this.#log));
    try {
      await checkBeforeStart(this.#options, paths, { clock: this.#clock, say: this.#log });
      if (hasReplicas) this.#locks.push(await reserveReplicaPorts(paths, this.#options, this.#log));
      this.#locks.push(this.#ports);
      this.#members = this.#followMembers(requireClusterFile(paths));
      await this.#ports.reserve(hasReplicas ? this.members : []);
      await this.#ensureCertificates();
      ensureSigningKey(pkiPaths(this.#paths.pki).serviceAccounts);
      this.#context.plan.remember(this.#log);
    } catch (error) {
      await Promise.all(this.#locks.map((lock) => lock.release()));
      throw error;
    }
  }

  async start(): Promise<ClusterInfo | undefined> {
    if (this.#isStopping()) return undefined;
    this.#changed();
    const slow = this.#clock.after(SLOW_START_MS, () =>
      this.#log(`still starting; the logs are in ${this.#paths.logs}`),
    );
    this.#stop.signal.addEventListener('abort', slow, { once: true });
    await this.#startProcesses();
    await this.#apiServersReady();
    slow();
    if (this.#isStopping()) return undefined;
    await this.#openFront();
    if (this.#isStopping()) {
      this.#front?.close();
      return undefined;
    }
    const renewKubeconfig = this.#writeKubeconfig();
    this.#changed();
    this.#members?.watch();
    this.#watchCertificates(renewKubeconfig);
    this.#backups = startPlannedBackups({
      plan: this.#context.plan,
      paths: this.#paths,
      clock: this.#clock,
      log: (_level, line) => this.#log(line),
      onStatus: (status) => this.#supervisor.reportBackups(status),
    });
    return this.#info();
  }

  close(): Promise<void> {
    this.#closing ??= this.#stopAll()
      .finally(() => Promise.all(this.#locks.map((lock) => lock.release())))
      .finally(() => this.#lock.release());
    return this.#closing;
  }

  kill(): void {
    this.#supervisor.killAll();
  }

  /** Resolves when each process was ready or failed once; rejects if the cluster cannot serve. */
  async #startProcesses(): Promise<void> {
    const members = this.#etcd === undefined ? this.#cluster.members : [];
    const replicas = members.map((member) => this.#startReplica(member));
    const apiServers = this.#apiServers().map(({ name, address }) =>
      this.#supervisor.start(apiServerSpec(this.#context, { name, listen: address }), [address]),
    );
    try {
      await awaitProcesses(replicas, apiServers, !members.some((it) => it.hasStarted));
      if (this.#etcd === undefined) await publishAddresses(this.#paths, this.#cluster);
    } catch (error) {
      if (!this.#isStopping()) throw error;
    }
  }

  get #cluster(): ClusterFile {
    return this.#members?.cluster ?? { clusterId: '', members: [] };
  }

  #startReplica({ name, address }: ClusterMember): Promise<StartResult> {
    const hasStarted = (): boolean => this.#members?.hasStarted(name) ?? false;
    const network = { metricsListen: this.#ports.metrics(name) };
    return this.#supervisor.start(replicaSpec(this.#context, name, hasStarted, network), [address]);
  }

  /** `keelson member` adds and removes; the processes follow. */
  #followMembers(cluster: ClusterFile): UpMembers {
    return new UpMembers({
      paths: this.#paths,
      clock: this.#clock,
      cluster,
      start: async (member) => {
        this.#log(`${member.name} is joining the cluster at ${member.address}`);
        await this.#ports.reserve([member]);
        if (!this.#isStopping()) void this.#startReplica(member);
      },
      stop: ({ name }) => this.#supervisor.remove(name, REPLICA_GRACE_MS),
      say: this.#log,
    });
  }

  /** Waits until all API servers are ready at once: one may exit while the others start. */
  async #apiServersReady(): Promise<void> {
    const names = apiServerNames(this.#options);
    while (!this.#isStopping() && !names.every((name) => this.#supervisor.isReady(name))) {
      if (this.#etcd === undefined) rejectRejectedMajority(this.#cluster, this.#paths);
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  /** A method, because the compiler assumes that a property is unchanged across an `await`. */
  #isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  #changed(): void {
    try {
      if (this.#lock.held.loss() === undefined) this.#noteChange();
      this.#notNoted = '';
    } catch (error) {
      // A full disk, most likely: what runs goes on, and the next change is noted with this one.
      const { message } = error as Error;
      if (message !== this.#notNoted)
        this.#log(`failed to update up.json or cluster.json: ${message}`);
      this.#notNoted = message;
    }
    for (const wake of this.#waiters.splice(0)) wake();
  }

  #noteChange(): void {
    this.#monitoring.update(this.#cluster, this.#ports.scrapeTargets(this.members));
    this.#members?.noteStarted((name) => this.#supervisor.isReady(name));
    this.#upFile.write({
      pid: process.pid,
      kubeconfig: this.#kubeconfig,
      processes: this.#supervisor.processes,
      ...(this.#front === undefined ? {} : { front: this.#front.address }),
      ...(this.#etcd === undefined
        ? { etcd: etcdAccess(this.#cluster, pkiPaths(this.#paths.pki)) }
        : { storage: withWholePaths(this.#etcd) }),
    });
  }

  async #ensureCertificates(): Promise<boolean> {
    const made = await ensureCertificates({
      directory: this.#paths.pki,
      cluster: this.#cluster,
      apiNames: servingNames(this.#options),
      nowMs: this.#clock.wallMs(),
    });
    return made.length > 0;
  }

  #watchCertificates(renewKubeconfig: () => void): void {
    watchCertificates({
      clock: this.#clock,
      signal: this.#stop.signal,
      log: this.#log,
      issue: () => this.#ensureCertificates(),
      publish: (isNew) => {
        if (isNew) this.#supervisor.renewCertificates();
        renewKubeconfig();
        if (!this.#isStopping()) this.#changed();
      },
    });
  }

  async #openFront(): Promise<void> {
    if (this.#options.apiservers < 2) return;
    const logger = { warn: (message: string) => this.#log(`front port: ${message}`) };
    this.#front = await openFrontPort({
      connections: new ConnectionLimit({ clock: this.#clock, logger }),
      listen: this.#ports.front,
      clock: this.#clock,
      log: logger.warn,
      backends: () =>
        this.#apiServers()
          .filter(({ name }) => this.#supervisor.isReady(name))
          .flatMap(({ address }) => reachable(address) ?? []),
    });
  }

  /** All API servers, dead ones too: the kubeconfig names them while they are restarted. */
  #apiServers(): readonly { readonly name: string; readonly address: string }[] {
    return apiServerNames(this.#options).map((name) => ({
      name,
      address: this.#supervisor.addressesOf(name)[0] ?? this.#ports.apiServer(name),
    }));
  }

  #writeKubeconfig(): () => void {
    if (this.#options.apiservers === 0) return () => undefined;
    const access = (): ClusterAccess => ({
      pkiDirectory: this.#paths.pki,
      frontAddress: this.#front?.address,
      apiServers: this.#apiServers(),
    });
    return writeAdminKubeconfig(this.#kubeconfig, access, (line) => this.#log(line));
  }

  #info(): ClusterInfo {
    const address = this.#front?.address ?? this.#apiServers()[0]?.address;
    return {
      clusterId: this.#cluster.clusterId,
      dataDir: this.#paths.root,
      processes: this.#supervisor.processes,
      ...(this.#etcd === undefined && { backups: this.#context.plan.summary }),
      api:
        address === undefined ? undefined : { url: apiUrl(address), kubeconfig: this.#kubeconfig },
    };
  }

  /** API servers first: while they finish what they do, the store still answers. */
  async #stopAll(): Promise<void> {
    this.#stop.abort();
    for (const wake of this.#waiters.splice(0)) wake();
    this.#members?.stop();
    this.#front?.close();
    await this.#backups?.close();
    await this.#supervisor.stop('apiserver', API_GRACE_MS);
    await this.#supervisor.stop('replica', REPLICA_GRACE_MS);
    this.#upFile.remove();
    this.#lock.held.confirm();
  }
}
