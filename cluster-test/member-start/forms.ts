/** The four forms of a member, in this process, behind one interface. */
import { join } from 'node:path';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { RAFT_PROFILES } from '../../raft';
import { memberIdOf } from '../../setup/data-dir/data-directory';
import { startEtcdMember } from '../../runtime/etcd/member/start-member';
import { startRaftNode } from '../../runtime/raft-entry';
import { startIdentifiedReplica } from '../../runtime/replica/identified-replica';
import type { RunningService } from '../../runtime/service';
import { connectStore, openStore } from '../../runtime/store-entry';

/** What every form can be told. */
export interface Settings {
  readonly name: string;
  /** Addresses by name. */
  readonly members: Readonly<Record<string, string>>;
  readonly cluster: string;
  /** The form's data directory. */
  readonly path: string;
  /** What an operator says after the first start, as with `bootstrap: false`. */
  readonly hasRun: boolean;
}

/** A member whose data is a counter. */
export interface Member {
  /** Resolves with the new count, once that is committed. */
  readonly increment: () => Promise<number>;
  readonly ended: Promise<unknown>;
  readonly stop: () => Promise<void>;
}

export interface Form {
  /** The member's own directory. */
  readonly directoryIn: (path: string) => string;
  /** Beside `wal`, what holds its data. */
  readonly state: string;
  readonly start: (settings: Settings) => Promise<Member>;
}

const requestTimeoutMs = 60_000;
const profile = 'up';
const logger = nullLogger;
const context = { clock: new RealClock(), random: systemRandom().random, logger };

type Store = Pick<Awaited<ReturnType<typeof openStore>>, 'put' | 'get'>;

async function increment(store: Store): Promise<number> {
  await store.put(utf8('key'), '');
  return (await store.get('key')).keyValue?.version ?? 0;
}

function served(service: RunningService, address: string): Member {
  return {
    increment: async () => {
      await using client = connectStore({
        endpoints: [address],
        insecurePlaintext: true,
        requestTimeoutMs,
      });
      return await increment(client);
    },
    ended: service.ended ?? Promise.resolve(),
    stop: () => service.close(),
  };
}

const replica: Form['start'] = async ({ name, members, cluster, path, hasRun }) => {
  const service = await startIdentifiedReplica(
    {
      name,
      members: Object.entries(members).map(([name, address]) => ({ name, address })),
      clusterId: memberIdOf('cluster', cluster),
      dataDir: path,
      memberDir: path,
      existing: hasRun,
      insecurePlaintext: true,
      profile,
    },
    context,
  );
  return served(service, service.replica.address);
};

const etcd: Form['start'] = async ({ name, members, cluster, path }) => {
  const url = `http://${members[name]}`;
  const listed = Object.entries(members).map(([each, address]) => `${each}=http://${address}`);
  const service = await startEtcdMember(
    {
      bootstrap: {
        name,
        dataDir: path,
        initialCluster: listed.join(),
        initialClusterToken: cluster,
        initialAdvertisePeerUrls: url,
        isExisting: false,
        discovery: [],
      },
      ports: { peer: { listenUrls: [url] }, client: { listenUrls: ['http://127.0.0.1:0'] } },
      tuning: { raft: RAFT_PROFILES[profile] },
    },
    context,
  );
  return served(service, new URL(service.clientUrls?.[0] ?? '').host);
};

function libraryOptions({ name: id, members, cluster, path: directory, hasRun }: Settings) {
  const common = { requestTimeoutMs, profile, logger } as const;
  return { ...common, id, members, cluster, directory, bootstrap: !hasRun };
}

const store: Form['start'] = async (settings) => {
  const opened = await openStore(libraryOptions(settings));
  return { increment: () => increment(opened), ended: opened.ended, stop: () => opened.close() };
};

const raft: Form['start'] = async (settings) => {
  let count = 0;
  const node = await startRaftNode({
    ...libraryOptions(settings),
    apply: (amount: number) => (count += amount),
    snapshot: () => count,
    restore: (saved) => (count = saved),
  });
  return { increment: () => node.propose(1), ended: node.ended, stop: () => node.stop() };
};

const itself = (path: string): string => path;

export type FormName = 'replica' | 'etcd' | 'openStore' | 'startRaftNode';

export const FORMS: Readonly<Record<FormName, Form>> = {
  replica: { start: replica, directoryIn: itself, state: 'state' },
  etcd: { start: etcd, directoryIn: (path) => join(path, 'keelson'), state: 'state' },
  openStore: { start: store, directoryIn: itself, state: 'state' },
  startRaftNode: { start: raft, directoryIn: itself, state: 'snapshot' },
};
