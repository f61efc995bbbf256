/**
 * `keelson up`: a cluster of processes on one machine. It makes what a cluster needs (identity,
 * certificates, ports), starts replicas and API servers at once, writes the kubeconfig, and stays
 * to restart what dies. It holds no data and no connection of anybody, except on the front port.
 */
import { resolve } from 'node:path';
import { LineWriter, RealClock } from '../../base/node';
import { onParentGone, onTerminalGone } from '../supervisor/child-channel';
import {
  dataPaths,
  makePrivateDirectory,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../data-dir/data-directory';
import { withWholePaths, type EtcdServers } from '../../cli/flags/etcd-flags';
import { CommandError } from '../../base/failure';
import { openFrontPort, type FrontPort } from './front-port';
import { checkKubeconfigPath, writeKubeconfig } from '../kubeconfig';
import { packageVersion } from '../../base/node/package-info';
import { ensureCertificates, pkiPaths, readPem } from '../pki/pki';
import { ensureSigningKey } from '../pki/service-account-keys';
import { Supervisor } from '../supervisor/supervisor';
import { etcdAccess, UpFileWriter } from './up-file';
import { UpMembers } from './up-members';
import {
  apiServerAddress,
  apiServerNames,
  apiUrl,
  etcdOf,
  frontAddress,
  reachable,
  servingNames,
  type UpFlags,
} from './options';
import { apiServerSpec, replicaSpec, type UpContext } from './processes';
import { awaitFormer, checkPorts, openCluster, takeDirectory } from './preparation';

const API_GRACE_MS = 12_000;
const REPLICA_GRACE_MS = 10_000;
const RENEWAL_CHECK_MS = 12 * 60 * 60 * 1000;
const SLOW_START_MS = 10_000;

/** Runs `keelson up` until it is told to stop. */
export async function runUp(flags: UpFlags): Promise<void> {
  const startMs = performance.now();
  const paths = dataPaths(flags.dataDir);
  makePrivateDirectory(paths.root);
  makePrivateDirectory(paths.logs);
  const lock = await takeDirectory(paths);
  try {
    await new Up(flags, paths, startMs).run();
  } finally {
    await lock.release();
  }
}

class Up {
  readonly #flags: UpFlags;
  readonly #paths: DataPaths;
  readonly #startMs: number;
  readonly #clock = new RealClock();
  readonly #out = new LineWriter({ fd: 1, describeDropped: (n) => `(${n} lines were not read)` });
  readonly #etcd: EtcdServers | undefined;
  readonly #kubeconfig: string;
  readonly #upFile: UpFileWriter;
  readonly #supervisor: Supervisor;
  readonly #stop = new AbortController();
  #members: UpMembers | undefined;
  #front: FrontPort | undefined;
  #signals = 0;
  /** Why the last change could not be written down. */
  #notNoted = '';
  #waiters: (() => void)[] = [];

  constructor(flags: UpFlags, paths: DataPaths, startMs: number) {
    this.#flags = flags;
    this.#paths = paths;
    this.#startMs = startMs;
    this.#etcd = etcdOf(flags);
    this.#kubeconfig =
      flags.kubeconfig === undefined ? paths.kubeconfig : resolve(flags.kubeconfig);
    this.#upFile = new UpFileWriter(paths.up);
    this.#supervisor = new Supervisor({
      clock: this.#clock,
      restart: flags.restart,
      say: (line) => this.#say(line),
      onChange: () => this.#changed(),
    });
  }

  async run(): Promise<void> {
    if (this.#kubeconfig !== this.#paths.kubeconfig) checkKubeconfigPath(this.#kubeconfig);
    this.#members = this.#followMembers(await openCluster(this.#flags, this.#paths));
    await awaitFormer(this.#paths, { clock: this.#clock, say: (line) => this.#say(line) });
    await checkPorts(this.#flags);
    await this.#ensureCertificates();
    ensureSigningKey(pkiPaths(this.#paths.pki).serviceAccounts);
    const onSignal = (): void => this.#signalled();
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, onSignal);
    onTerminalGone(onSignal);
    onParentGone(onSignal);
    // The channel alone is no reason to go on.
    process.channel?.unref();
    const stopped = new Promise<void>((resolve) => {
      this.#stop.signal.addEventListener('abort', () => resolve());
    });
    try {
      const problem = await Promise.race([this.#start(), stopped]);
      if (problem !== undefined) throw problem;
      await stopped;
    } finally {
      await this.#stopAll();
    }
  }

  /** Starts everything at once; resolves with what makes going on pointless. */
  async #start(): Promise<CommandError | undefined> {
    this.#changed();
    const slow = this.#clock.after(SLOW_START_MS, () =>
      this.#say(`not ready yet; what the processes say is in ${this.#paths.logs}`),
    );
    this.#stop.signal.addEventListener('abort', slow, { once: true });
    const failures = await this.#startProcesses();
    if (this.#isStopping()) return undefined;
    const problem = failures.find((failure) => failure !== undefined);
    if (problem !== undefined && !this.#flags.restart) {
      return new CommandError(`Cannot start an API server: ${problem}`);
    }
    await this.#apiServersReady();
    slow();
    if (this.#isStopping()) return undefined;
    await this.#openFront();
    this.#writeKubeconfig();
    this.#changed();
    this.#greet();
    this.#members?.watch();
    this.#watchCertificates();
    return undefined;
  }

  /** Resolves when each was ready or failed once, with why API servers failed. */
  async #startProcesses(): Promise<readonly (string | undefined)[]> {
    const members = this.#etcd === undefined ? this.#cluster.members : [];
    const replicas = members.map((member) => this.#startReplica(member));
    const apiServers = apiServerNames(this.#flags).map((name, index) => {
      const known = (): string | undefined => this.#supervisor.addressesOf(name)[0];
      const spec = apiServerSpec(this.#context, { name, index }, known);
      return this.#supervisor.start(spec, [apiServerAddress(this.#flags, index)]);
    });
    await Promise.all(replicas);
    return (await Promise.all(apiServers)).map(({ failure }) => failure);
  }

  get #context(): UpContext {
    return { flags: this.#flags, paths: this.#paths };
  }

  get #cluster(): ClusterFile {
    return this.#members?.cluster ?? { clusterId: '', members: [] };
  }

  #startReplica({ name, address }: ClusterMember): Promise<{ readonly failure?: string }> {
    const hasStarted = (): boolean => this.#members?.hasStarted(name) ?? false;
    return this.#supervisor.start(replicaSpec(this.#context, name, hasStarted), [address]);
  }

  /** `keelson member` adds and removes; the processes follow. */
  #followMembers(cluster: ClusterFile): UpMembers {
    return new UpMembers({
      paths: this.#paths,
      clock: this.#clock,
      cluster,
      start: (member) => {
        this.#say(`${member.name} joins the cluster at ${member.address}`);
        void this.#startReplica(member);
      },
      stop: ({ name }) => this.#supervisor.remove(name, REPLICA_GRACE_MS),
      say: (line) => this.#say(line),
    });
  }

  /** Also those that failed at first and came up at a later try. */
  async #apiServersReady(): Promise<void> {
    const names = apiServerNames(this.#flags);
    while (!this.#isStopping() && !names.every((name) => this.#supervisor.isReady(name))) {
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  /** A call, since the compiler takes a property for unchanged across an await. */
  #isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  #changed(): void {
    try {
      this.#noteChange();
      this.#notNoted = '';
    } catch (error) {
      // A full disk, most likely: what runs goes on, and the next change is noted with this one.
      const { message } = error as Error;
      if (message !== this.#notNoted) this.#say(`cannot note what runs: ${message}`);
      this.#notNoted = message;
    }
    for (const wake of this.#waiters.splice(0)) wake();
  }

  #noteChange(): void {
    this.#members?.noteStarted((name) => this.#supervisor.isReady(name));
    this.#upFile.write({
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
      apiNames: servingNames(this.#flags),
      nowMs: this.#clock.wallMs(),
    });
    return made.length > 0;
  }

  /** Certificates are renewed while the cluster runs: its processes read them anew. */
  #watchCertificates(): void {
    const cancel = this.#clock.after(RENEWAL_CHECK_MS, () => {
      void this.#renewCertificates()
        .catch((error: unknown) => {
          this.#say(`certificates could not be renewed: ${String(error)}`);
        })
        .then(() => this.#watchCertificates());
    });
    this.#stop.signal.addEventListener('abort', cancel, { once: true });
  }

  async #renewCertificates(): Promise<void> {
    const isNew = await this.#ensureCertificates();
    if (isNew) this.#supervisor.renewCertificates();
    // Also if nothing is new: it may have failed the last time.
    this.#writeKubeconfig();
    if (isNew) this.#say('certificates were renewed');
  }

  async #openFront(): Promise<void> {
    if (this.#flags.apiservers < 2) return;
    this.#front = await openFrontPort({
      listen: frontAddress(this.#flags),
      backends: () =>
        this.#apiServers()
          .filter(({ name }) => this.#supervisor.isReady(name))
          .flatMap(({ address }) => reachable(address) ?? []),
    });
  }

  /** All API servers, dead ones too: the kubeconfig names them while they are restarted. */
  #apiServers(): readonly { readonly name: string; readonly address: string }[] {
    return apiServerNames(this.#flags).map((name, index) => ({
      name,
      address: this.#supervisor.addressesOf(name)[0] ?? apiServerAddress(this.#flags, index),
    }));
  }

  #writeKubeconfig(): void {
    if (this.#flags.apiservers === 0) return;
    const pki = pkiPaths(this.#paths.pki);
    const front = this.#front;
    const servers = this.#apiServers().map(({ name, address }) => ({
      name: front === undefined ? 'keelson' : `keelson-${name}`,
      server: apiUrl(address),
    }));
    writeKubeconfig(this.#kubeconfig, {
      authority: readPem(pki.apiAuthority.certificate),
      certificate: readPem(pki.admin.certificate),
      key: readPem(pki.admin.key),
      contexts: [
        ...(front === undefined ? [] : [{ name: 'keelson', server: apiUrl(front.address) }]),
        ...servers,
      ],
    });
  }

  #greet(): void {
    const seconds = ((performance.now() - this.#startMs) / 1000).toFixed(1);
    const { clusterId } = this.#cluster;
    this.#say(`keelson ${packageVersion()}: cluster ${clusterId} in ${this.#paths.root}`);
    for (const { name, addresses, pid } of this.#supervisor.processes) {
      this.#say(`  ${name.padEnd(12)} ${addresses.join(' ').padEnd(22)} process ${pid}`);
    }
    if (this.#etcd !== undefined) this.#say(`  objects in ${this.#etcd.etcdServers.join(' ')}`);
    if (this.#flags.apiservers === 0) {
      this.#say(`Ready in ${seconds} s, without an API server. Control-C stops it.`);
      return;
    }
    const url = apiUrl(this.#front?.address ?? this.#apiServers()[0]?.address ?? '');
    const front = this.#front === undefined ? '' : ' (front port of all API servers)';
    this.#say(`Ready in ${seconds} s. Kubernetes API: ${url}${front}`);
    this.#say('Control-C stops it; the data stays. For kubectl:');
    this.#say(`export KUBECONFIG=${quoteForShell(this.#kubeconfig)}`);
  }

  #say(line: string): void {
    this.#out.write(line);
  }

  /** The first signal stops in order, a second one at once. */
  #signalled(): void {
    this.#signals += 1;
    if (this.#signals === 1) {
      this.#say('stopping');
      this.#stop.abort();
      for (const wake of this.#waiters.splice(0)) wake();
    } else {
      this.#supervisor.killAll();
    }
  }

  /** API servers first: while they finish what they do, the store still answers. */
  async #stopAll(): Promise<void> {
    this.#stop.abort();
    this.#members?.stop();
    this.#front?.close();
    await this.#supervisor.stop('apiserver', API_GRACE_MS);
    await this.#supervisor.stop('replica', REPLICA_GRACE_MS);
    this.#upFile.remove();
    if (this.#signals > 0) this.#say('stopped');
    await this.#out.flush(1_000);
  }
}

function quoteForShell(path: string): string {
  return /^[\w@%+=:,./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}
