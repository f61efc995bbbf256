/**
 * A single member of `keelson etcd` beside the cluster, for chores that the cluster cannot take:
 * damage that leaves no healthy copy would end the run, and only this command writes scheduled
 * backups from the member's own process.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { RealClock, systemRandom } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { SupervisedChild } from '../../../supervisor/children/supervised-child';
import type { StoreTuning } from '../../../store/tuning';
import { createKvClient, type AbortableKvClient } from '../../../store/wire';
import { countLogged, logOf } from './member-log';
import type { TestCluster } from './test-cluster';

/** How one start of the member differs from another. */
export interface SideStart {
  readonly tuning: StoreTuning;
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** One such member, which is not restarted after an exit. Its log is among those of the cluster. */
export class SideMember {
  readonly name: string;
  /** Has the member's data, and room for other files that end with it. */
  readonly folder: string;
  /** How its last process has ended by itself; undefined if it has not. */
  ownEnd: string | undefined;
  readonly #cluster: TestCluster;
  readonly #clientAddress: string;
  readonly #peerAddress: string;
  readonly #clock = new RealClock();
  #process: SupervisedChild | undefined;

  private constructor(cluster: TestCluster, clientAddress: string, peerAddress: string) {
    this.folder = mkdtempSync(join(cluster.dataDir, 'single-'));
    this.name = basename(this.folder);
    this.#cluster = cluster;
    this.#clientAddress = clientAddress;
    this.#peerAddress = peerAddress;
  }

  /** Reserves a folder and ports. Nothing runs until `start`. */
  static async prepare(cluster: TestCluster): Promise<SideMember> {
    return new SideMember(cluster, await reserveAddress(), await reserveAddress());
  }

  /** Where it keeps its WAL and state. */
  get directory(): string {
    return join(this.folder, 'data', 'keelson');
  }

  /** Whether its last process has ever been ready. */
  get wasReady(): boolean {
    return this.#process?.wasReady === true;
  }

  /** Resolves when it is ready, or has exited. */
  async start({ tuning, flags = [], env }: SideStart): Promise<void> {
    const cluster = this.#cluster;
    const { name } = this;
    this.ownEnd = undefined;
    this.#process = new SupervisedChild(
      {
        name,
        role: 'replica',
        args: () => [builtPath('bin/keelson.ts'), 'etcd', ...this.#flags(), ...flags],
        env: { ...env, ...cluster.storeHook.environment(tuning), NODE_EXTRA_CA_CERTS: undefined },
        logFile: logOf(cluster, name),
      },
      [],
      {
        clock: this.#clock,
        restart: false,
        say: () => undefined,
        start: (spec, events) => cluster.startBeside(spec, events),
        onCrash: (_, how) => (this.ownEnd = how),
      },
    );
    this.#process.start();
    await this.#process.started();
  }

  /** Starts it, and rejects if it does not become ready. */
  async startSound(start: SideStart): Promise<void> {
    await this.start(start);
    if (!this.wasReady) throw new Error(`${this.name} did not start: ${this.ownEnd ?? ''}`);
  }

  /** Resolves when it has exited. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await this.#process?.kill(signal);
  }

  #client(): AbortableKvClient {
    const endpoints = [this.#clientAddress];
    const { network } = openStoreAccess({
      dataDir: this.folder,
      endpoints,
      insecurePlaintext: true,
    });
    return createKvClient({
      network,
      clock: this.#clock,
      random: systemRandom().random,
      endpoints,
    });
  }

  /** How many lines of its log match. */
  logged(pattern: RegExp): number {
    return countLogged(this.#cluster, this.name, pattern);
  }

  /** Runs a chore, and kills the member. Its files stay only as the evidence of a failure. */
  async use(chore: (kv: AbortableKvClient) => Promise<void>): Promise<void> {
    const kv = this.#client();
    try {
      await chore(kv);
    } finally {
      kv.close();
      await this.end('SIGKILL');
    }
    rmSync(this.folder, { recursive: true });
  }

  #flags(): readonly string[] {
    const client = `http://${this.#clientAddress}`;
    const peer = `http://${this.#peerAddress}`;
    return [
      `--name=${this.name}`,
      `--data-dir=${join(this.folder, 'data')}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${this.name}=${peer}`,
    ];
  }
}
