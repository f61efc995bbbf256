/** Turns the options of `startCluster` into processes, and ends them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../../base/assert';
import { CommandError } from '../../../base/failure';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { apiUrl, LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import type { ClusterInfo as Supervised } from '../../../supervisor/cluster';
import type { TlsCredentials } from '../../client/api-access';
import { FaultyCluster } from '../../faults/faulty-cluster';
import { Guard } from '../../faults/guard';
import type { ClusterOptions } from '../options';
import { readAdmin } from './credentials';
import { LogFollower } from './log-follower';

/** A cluster that is ready. */
export interface ClusterInfo {
  readonly dataDir: string;
  readonly replicas: readonly string[];
  /** Undefined without API servers. */
  readonly api: ApiInfo | undefined;
}

/** The API servers of a cluster. */
export interface ApiInfo {
  readonly url: string;
  readonly servers: readonly { readonly name: string; readonly url: string }[];
  readonly admin: TlsCredentials;
}

/** A cluster that runs. */
export interface Launched {
  readonly cluster: FaultyCluster;
  readonly info: ClusterInfo;
}

type Settings = Parameters<typeof FaultyCluster.prepare>[0];
type Host = NonNullable<Parameters<typeof FaultyCluster.prepare>[2]>;

const START_ATTEMPTS = 3;
const REPLICA_PORT_TAKEN = /Peers expect this member at that address/;

/** One cluster's processes and folder. `stop` must be called, also after a failed `start`. */
export class Launcher {
  readonly #guard = new Guard();
  #cluster: FaultyCluster | undefined;
  #preparing: Promise<FaultyCluster> | undefined;
  #logs: LogFollower | undefined;

  async start({ profile, log, ...options }: ClusterOptions): Promise<Launched> {
    const isTemporary = options.dataDir === undefined;
    const dataDir = options.dataDir ?? this.#temporaryFolder();
    const settings = { ...LOCAL_DEFAULTS, enableFaults: isTemporary, ...options, dataDir };
    const host = { ...(profile && { profile }), ...(log && { log }) };
    this.#logs = log && new LogFollower(dataPaths(dataDir).logs, log);
    const started = await (isTemporary
      ? this.#launchWhole(settings, host)
      : this.#launch(settings, host));
    const cluster = this.#cluster;
    assert(started !== undefined && cluster !== undefined, 'the cluster has started');
    const info = { dataDir: started.dataDir, replicas: cluster.replicas, api: apiOf(started) };
    return { cluster, info };
  }

  async stop(): Promise<void> {
    try {
      // A start that is aborted may not have its cluster yet.
      await Promise.allSettled([this.#preparing]);
      await this.#cluster?.close();
      this.#logs?.close();
    } finally {
      await this.#guard.release();
    }
  }

  async #launch(settings: Settings, host: Host): ReturnType<FaultyCluster['start']> {
    this.#preparing = FaultyCluster.prepare(settings, this.#guard, host);
    this.#cluster = await this.#preparing;
    return this.#cluster.start();
  }

  /**
   * Starts a new cluster with every replica running, since nothing would restart one. Tests in
   * parallel can choose the same free port for a replica; the cluster is then created again.
   */
  async #launchWhole(settings: Settings, host: Host): ReturnType<FaultyCluster['start']> {
    for (let attempt = 1; ; attempt++) {
      try {
        const started = await this.#launch(settings, host);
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

  #temporaryFolder(): string {
    const folder = mkdtempSync(join(tmpdir(), 'keelson-cluster-'));
    this.#guard.temporary(folder);
    return folder;
  }
}

function apiOf({ api, processes, dataDir }: Supervised): ApiInfo | undefined {
  if (api === undefined) return undefined;
  const servers = processes
    .filter(({ role }) => role === 'apiserver')
    .flatMap(({ name, addresses }) => addresses.map((at) => ({ name, url: apiUrl(at) })));
  return { url: api.url, servers, admin: readAdmin(dataDir) };
}
