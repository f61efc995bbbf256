/** Clusters of three members, of keelson and of etcd, each reached through a follower. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../../base/test-support/free-ports';
import { RealClock } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { startReplica } from '../../../runtime/replica/start-replica';
import { KV, Maintenance } from '../../../store/etcd/proto';
import { ALL_KEYS, EtcdCaller } from '../../../store/test-support/etcd-member';
import { waitFor } from '../../fault-injection/harness/processes';
import { startEtcdCluster } from '../../launch/etcd-process';

/** A follower of a running cluster. */
export interface Follower {
  readonly address: string;
  /** Stops the whole cluster. */
  close(): Promise<void>;
}

const MEMBERS = 3;

/** Starts replicas in this process, with the WAL, LevelDB and sockets. */
export async function startKeelsonFollower(random: Random): Promise<Follower> {
  const dataDir = mkdtempSync(join(tmpdir(), 'keelson-diff-'));
  const ports = await freePorts(MEMBERS);
  const members = ports.map((port, at) => ({ name: `m${at}`, address: `127.0.0.1:${port}` }));
  const common = { dataDir, members, clusterId: '00000000000000c1', insecurePlaintext: true };
  const replicas = await Promise.all(
    members.map(({ name }) =>
      startReplica(
        { ...common, name, memberDir: join(dataDir, name), profile: 'up' },
        { clock: new RealClock(), random: random.fork(name), logger: nullLogger },
      ),
    ),
  );
  // A removed member ends with an error.
  for (const { ended } of replicas) ended?.catch(() => undefined);
  return {
    address: await findFollower(members.map(({ address }) => address)),
    close: async () => {
      await Promise.all(replicas.map((replica) => replica.close()));
      rmSync(dataDir, { recursive: true, force: true });
    },
  };
}

/** Starts etcd processes. */
export async function startEtcdFollower(command: string): Promise<Follower> {
  const members = await startEtcdCluster(command, MEMBERS);
  return {
    address: await findFollower(members.map(({ port }) => `127.0.0.1:${port}`)),
    close: async () => {
      await Promise.all(members.map((member) => member.close()));
    },
  };
}

async function findFollower(addresses: readonly string[]): Promise<string> {
  for (const address of addresses) {
    const caller = new EtcdCaller(address);
    try {
      await waitFor(`${address} serves`, async () => {
        await caller.ask(KV.range, ALL_KEYS);
      });
      const { header, leader } = await caller.ask(Maintenance.status, {});
      if (header?.memberId !== leader) return address;
    } finally {
      caller.close();
    }
  }
  throw new Error('Every member claims to be the leader');
}
