/** The life of the cluster of one `keelson up`, in a data directory that is already locked. */
import { RealClock } from '../base/node';
import type { Clock } from '../base/ports/clock';
import type { DirectoryLock } from '../base/ports/disk';
import type { BackupPlan } from '../backup/schedule/backup-plan';
import type { RunningBackups } from '../backup/schedule/start-backups';
import { startPlannedBackups } from '../backup/schedule/start-planned';
import type * as Hub from '../runtime/store-faults/serve-hub';
import {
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
import type { Cluster, ClusterHost, ClusterInfo } from './cluster';
import { awaitProcesses } from './await-processes';
import { watchCertificates } from './certificate-renewal';
import { rejectRejectedMajority } from './lost-replicas';
import { KeptPorts } from './kept-ports';
import {
  apiServerNames,
  apiUrl,
  etcdOf,
  servingNames,
  type ClusterOptions,
} from '../setup/settings/cluster-options';
import {
  checkBeforeStart,
  checkPorts,
  ensureClusterFile,
  type TakenDirectory,
} from './preparation';
import { apiServerSpec, replicaSpec, type ClusterContext } from './processes';
import { reserveReplicaPorts } from './replica-ports';
import { lockIdentity, publishAddresses } from './separate-copy';
import { etcdAccess, UpFileWriter } from '../setup/connect/up-file';
import { ApiFront } from './api-front';
import { UpMembers } from './up-members';

const API_GRACE_MS = 12_000;
const REPLICA_GRACE_MS = 10_000;
const SLOW_START_MS = 10_000;

type PlannedContext = ClusterContext & { readonly plan: BackupPlan };

/** Prepares identity, certificates and ports, and then starts, follows and stops the processes. */
export class SupervisedCluster implements Cluster {
  readonly lost: Promise<never>;
  readonly #options: ClusterOptions;
  readonly #paths: DataPaths;
  readonly #context: PlannedContext;
  readonly #lock: TakenDirectory;
  readonly #log: (line: string) => void;
  readonly #clock: Clock;
  readonly #etcd: EtcdServers | undefined;
  readonly #upFile: UpFileWriter;
  readonly #monitoring: MonitoringFolderWriter;
  readonly #supervisor: Supervisor;
  readonly #ports: KeptPorts;
  readonly #front: ApiFront;
  readonly #stop = new AbortController();
  #members: UpMembers | undefined;
  #faultHub: Awaited<ReturnType<typeof Hub.serveHub>> | undefined;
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
    this.#front = new ApiFront({
      options,
      paths,
      ports: this.#ports,
      supervisor: this.#supervisor,
      clock: this.#clock,
      log: this.#log,
    });
  }

  get members(): readonly ClusterMember[] {
    return this.#cluster.members;
  }

  child(name: string): SupervisedChild | undefined {
    return this.#supervisor.child(name);
  }

  async prepare(): Promise<void> {
    if (this.#front.kubeconfig !== this.#paths.kubeconfig)
      checkKubeconfigPath(this.#front.kubeconfig);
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
      if (this.#context.hasFaultHub === true) await this.#serveFaults();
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
    await this.#front.open();
    if (this.#isStopping()) {
      this.#front.close();
      return undefined;
    }
    const renewKubeconfig = this.#front.writeAdminKubeconfig();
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
    const apiServers = this.#front
      .servers()
      .map(({ name, address }) =>
        this.#supervisor.start(apiServerSpec(this.#context, { name, listen: address }), [address]),
      );
    try {
      await awaitProcesses(replicas, apiServers, !members.some((it) => it.hasStarted));
      if (this.#etcd === undefined) await publishAddresses(this.#paths, this.#cluster);
    } catch (error) {
      if (!this.#isStopping()) throw error;
    }
  }

  async #serveFaults(): Promise<void> {
    const { serveHub } = require('../runtime/store-faults/serve-hub') as typeof Hub;
    this.#faultHub = await serveHub({ held: this.#lock.held, clock: this.#clock, log: this.#log });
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
      kubeconfig: this.#front.kubeconfig,
      processes: this.#supervisor.processes,
      ...(this.#front.address === undefined ? {} : { front: this.#front.address }),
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

  #info(): ClusterInfo {
    const address = this.#front.address ?? this.#front.servers()[0]?.address;
    return {
      clusterId: this.#cluster.clusterId,
      dataDir: this.#paths.root,
      processes: this.#supervisor.processes,
      ...(this.#etcd === undefined && { backups: this.#context.plan.summary }),
      api:
        address === undefined
          ? undefined
          : { url: apiUrl(address), kubeconfig: this.#front.kubeconfig },
    };
  }

  /** API servers first: while they finish what they do, the store still answers. */
  async #stopAll(): Promise<void> {
    this.#stop.abort();
    for (const wake of this.#waiters.splice(0)) wake();
    this.#members?.stop();
    this.#front.close();
    await this.#backups?.close();
    await this.#faultHub?.close();
    await this.#supervisor.stop('apiserver', API_GRACE_MS);
    await this.#supervisor.stop('replica', REPLICA_GRACE_MS);
    this.#upFile.remove();
    this.#lock.held.confirm();
  }
}
