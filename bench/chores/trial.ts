/** One cluster under the probe: what the chores need of it, and the measurement of a row. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { Member } from '../catch-up/member';
import type { EtcdClient } from '../clients/etcd-client';
import { keysOf } from '../maintenance/data';
import type { GrowingCluster } from '../sizes/growing';
import type { Probe, ProbeResult } from './probe';
import { settle } from './settle';

/** What is the same for all clusters of a run. */
export interface TrialOptions {
  readonly probe: Probe;
  /** The size of the filled store's values. */
  readonly gib: number;
}

/** How long background work is awaited at most. */
const SETTLE_MS_MAX = 60_000;

/** What a chore says of itself. */
export interface Outcome {
  /** Replaces the time until it returned. */
  readonly durationMs?: number;
  readonly bytesPerSecond?: number;
  /** True while the log lacks the end of its background work. */
  readonly isPending?: () => boolean;
}

/** The figures of one chore on one side. */
export interface Row extends ProbeResult {
  readonly title: string;
  readonly durationMs: number;
  /** From the chore's end. Infinity if the members were still busy. */
  readonly settledMs: number;
  readonly elections: number;
  readonly bytesPerSecond: number | undefined;
  /** Why the chore failed. */
  readonly error: string | undefined;
}

/** A running cluster. */
export class Trial {
  readonly cluster: GrowingCluster;
  readonly options: TrialOptions;
  readonly isEtcd: boolean;
  /** The number of keys in the filled store. */
  readonly keys: number;

  constructor(cluster: GrowingCluster, options: TrialOptions, isEtcd: boolean) {
    this.cluster = cluster;
    this.options = options;
    this.isEtcd = isEtcd;
    this.keys = keysOf(options.gib * 2 ** 30);
  }

  /** The client of the present leader. */
  async leader(): Promise<EtcdClient> {
    let found: EtcdClient | undefined;
    await waitFor('a member leads', async () => {
      const clients = this.cluster.members.map(({ client }) => client);
      const leads = await Promise.all(clients.map((client) => client.isLeader()));
      found = clients[leads.indexOf(true)];
      if (found === undefined) throw new Error('None does');
    });
    return found as EtcdClient;
  }

  settle(isPending?: () => boolean): Promise<number> {
    return settle(this.cluster.members, SETTLE_MS_MAX, isPending);
  }

  /** Runs a chore under the probe, and awaits its background work. */
  async measure(
    title: string,
    chore: (leader: EtcdClient) => Promise<Outcome | undefined>,
  ): Promise<Row> {
    const { members } = this.cluster;
    const { probe } = this.options;
    const leader = await this.leader();
    const term = await termOf(members);
    await probe.begin(members.map(({ url }) => url));
    const startMs = performance.now();
    let error: string | undefined;
    const outcome = await chore(leader).catch((thrown: unknown) => {
      error = thrown instanceof Error ? thrown.message : String(thrown);
      return undefined;
    });
    const durationMs = outcome?.durationMs ?? performance.now() - startMs;
    const settledMs = await this.settle(outcome?.isPending);
    const waits = await probe.end();
    const elections = (await termOf(members)) - term;
    const bytesPerSecond = outcome?.bytesPerSecond;
    return { ...waits, title, durationMs, settledMs, elections, bytesPerSecond, error };
  }
}

async function termOf(members: readonly Member[]): Promise<number> {
  let terms: readonly number[] = [];
  await waitFor('the members tell their terms', async () => {
    terms = await Promise.all(members.map(({ client }) => client.term()));
  });
  return Math.max(...terms);
}
