/** The cluster as its worker thread holds it: options become processes, calls become faults. */
import { mkdtempSync, rmSync } from 'node:fs';
import { Agent } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../base/assert';
import { CommandError } from '../../base/failure';
import { RealClock, type CertifiedKey } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { apiUrl, LOCAL_DEFAULTS } from '../../setup/settings/cluster-options';
import { dataPaths } from '../../setup/data-dir/data-directory';
import { FaultyCluster } from '../faults/faulty-cluster';
import { Guard } from '../faults/guard';
import { issueUserCertificate } from '../../setup/pki/memory-credentials';
import type { CertificatePaths } from '../../setup/pki/authority';
import { pkiPaths, readPem } from '../../setup/pki/pki';
import type { TlsCredentials } from '../client/api-access';
import { fetchThrough } from '../client/fetch';
import { LazyUi } from '../control/lazy-ui';
import type { UserOptions } from '../options';
import type { ClusterOptions } from './options';

const PROBE_TIMEOUT_MS = 5_000;

/** A cluster that is ready. */
export interface ClusterInfo {
  readonly url: string;
  readonly apiServerUrls: readonly string[];
  readonly admin: TlsCredentials;
  readonly dataDir: string;
  readonly replicas: readonly string[];
  readonly apiservers: readonly string[];
}

const RECOVERY_TIMEOUT_MS = 30_000;
const READY_POLL_MS = 50;
const START_ATTEMPTS = 3;
const REPLICA_PORT_TAKEN = /Peers expect this member at that address/;

type Settings = Parameters<typeof FaultyCluster.prepare>[0];

/** One cluster. `stop` must be called, also after a failed `start`. */
export class ClusterHost {
  readonly #guard = new Guard();
  readonly #clock = new RealClock();
  readonly #ui = new LazyUi();
  #cluster: FaultyCluster | undefined;
  #preparing: Promise<FaultyCluster> | undefined;
  #info: ClusterInfo | undefined;

  async start(optionsJson: string): Promise<ClusterInfo> {
    const options = JSON.parse(optionsJson) as ClusterOptions;
    const dataDir = options.dataDir ?? this.#temporaryFolder();
    const settings = { ...LOCAL_DEFAULTS, ...options, dataDir };
    const started = await (options.dataDir === undefined
      ? this.#launchWhole(settings)
      : this.#launch(settings));
    assert(started?.api !== undefined && this.#cluster !== undefined, 'the cluster has started');
    const { apiAuthority, admin } = pkiPaths(dataPaths(dataDir).pki);
    const { certificate: cert, key } = readPair(admin);
    this.#info = {
      url: started.api.url,
      apiServerUrls: started.processes
        .filter(({ role }) => role === 'apiserver')
        .flatMap(({ addresses }) => addresses.map(apiUrl)),
      admin: { ca: readPem(apiAuthority.certificate), cert, key },
      dataDir: started.dataDir,
      replicas: this.#cluster.replicas,
      apiservers: this.#cluster.apiServers,
    };
    return this.#info;
  }

  async addUser({ name, groups = [] }: UserOptions): Promise<TlsCredentials> {
    const ca = readPair(pkiPaths(dataPaths(this.#started.info.dataDir).pki).apiAuthority);
    const issued = await issueUserCertificate(ca, { name, groups }, this.#clock.wallMs());
    return { ca: ca.certificate, cert: issued.certificate, key: issued.key };
  }

  leader(timeoutMs: number = RECOVERY_TIMEOUT_MS): Promise<string> {
    return this.#started.cluster.leader(timeoutMs);
  }

  async act(action: 'kill' | 'pause' | 'resume', member: string): Promise<void> {
    await this.#started.cluster[action](member);
  }

  restart(member: string, timeoutMs: number = RECOVERY_TIMEOUT_MS): Promise<void> {
    return this.#started.cluster.restart(member, timeoutMs);
  }

  partition(members: readonly string[]): void {
    this.#started.cluster.partition(members);
  }

  liveApiServers(): readonly string[] {
    return this.#started.cluster.liveApiServers;
  }

  async heal(): Promise<void> {
    const { cluster, info } = this.#started;
    await cluster.heal(RECOVERY_TIMEOUT_MS);
    await this.leader();
    for (const url of info.apiServerUrls) await this.#whenReady(url, info.admin);
  }

  ui(): Promise<string> {
    const { url, admin: tls, apiservers, apiServerUrls } = this.#started.info;
    const all = apiservers.map((name, i) => [name, { url: apiServerUrls[i] ?? url, tls }] as const);
    return this.#ui.link({ shared: { url, tls }, servers: new Map(all.length > 1 ? all : []) });
  }

  async stop(): Promise<void> {
    try {
      await this.#ui.close();
      // A start that is aborted may not have its cluster yet.
      await Promise.allSettled([this.#preparing]);
      await this.#cluster?.close();
    } finally {
      await this.#guard.release();
    }
  }

  async #launch(settings: Settings): ReturnType<FaultyCluster['start']> {
    this.#preparing = FaultyCluster.prepare(settings, this.#guard);
    this.#cluster = await this.#preparing;
    return this.#cluster.start();
  }

  /**
   * Starts a new cluster with every replica running, since nothing would restart one. Tests in
   * parallel can choose the same free port for a replica; the cluster is then created again.
   */
  async #launchWhole(settings: Settings): ReturnType<FaultyCluster['start']> {
    for (let attempt = 1; ; attempt++) {
      try {
        const started = await this.#launch(settings);
        const [down] = this.#cluster?.faulty ?? [];
        if (down === undefined) return started;
        throw new CommandError(`${down} failed to start: ${this.#cluster?.whyDown(down)}`);
      } catch (error) {
        if (attempt === START_ATTEMPTS || !REPLICA_PORT_TAKEN.test(String(error))) throw error;
        await this.#cluster?.close();
        rmSync(settings.dataDir, { recursive: true, force: true });
      }
    }
  }

  get #started(): { readonly cluster: FaultyCluster; readonly info: ClusterInfo } {
    assert(this.#cluster !== undefined && this.#info !== undefined, 'the cluster has started');
    return { cluster: this.#cluster, info: this.#info };
  }

  #temporaryFolder(): string {
    const folder = mkdtempSync(join(tmpdir(), 'keelson-cluster-'));
    this.#guard.temporary(folder);
    return folder;
  }

  async #whenReady(url: string, tls: TlsCredentials): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + RECOVERY_TIMEOUT_MS;
    for (;;) {
      const problem = await readinessProblem(url, tls);
      if (problem === undefined) return;
      if (this.#clock.monotonicMs() >= deadlineMs) {
        throw new Error(`${url} is not ready ${RECOVERY_TIMEOUT_MS} ms after heal(): ${problem}`);
      }
      await delay(this.#clock, READY_POLL_MS);
    }
  }
}

function readPair({ certificate, key }: CertificatePaths): CertifiedKey {
  return { certificate: readPem(certificate), key: readPem(key) };
}

/** Why the server is not ready, or undefined if it is. */
async function readinessProblem(url: string, tls: TlsCredentials): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    const response = await fetchThrough(new Agent(tls), new URL('/readyz', url), { signal });
    const checks = await response.text();
    return response.ok ? undefined : checks;
  } catch (error) {
    return String(error);
  }
}
