/** The stores of `npm run bench -- quiet`. Each member has a volume of its own. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import {
  planEtcdCluster,
  startMember,
  type EtcdOptions,
} from '../../cluster-test/launch/etcd-process';
import type * as Keelson from '../../runtime/store-entry';
import { EtcdClient } from '../clients/etcd-client';
import type { Build } from '../harness/builds';
import { mountVolume, type Volume } from './volume';

/** A running store. */
export interface Subject {
  readonly volumes: readonly Volume[];
  put(key: string, value: Uint8Array): Promise<unknown>;
  close(): Promise<unknown>;
}

/** Starts members of etcd, or of a command with its flags. */
export async function startServers(launch: EtcdOptions, count: number): Promise<Subject> {
  const cluster = await planEtcdCluster(count);
  const volumes = cluster.map(() => mountVolume());
  const members = await Promise.all(
    volumes.map(({ dataDir }, i) =>
      startMember(cluster, i, { ...launch, flags: [`--data-dir=${dataDir}`] }),
    ),
  );
  const urls = members.map(({ url }) => url);
  const client = new EtcdClient(urls);
  return {
    volumes,
    put: (key, value) => client.put(Buffer.from(key), value),
    close() {
      client.close();
      return Promise.all(members.map((member) => member.close()));
    },
  };
}

/** Calls a build's `openStore` in this process. */
export async function startLibrary({ command }: Build): Promise<Subject> {
  const entry = resolve(command, '../../runtime/store-entry.js');
  const { openStore } = createRequire(__filename)(entry) as typeof Keelson;
  const volume = mountVolume();
  const store = await openStore({ directory: volume.dataDir });
  return {
    volumes: [volume],
    put: (key, value) => store.put(key, value),
    close: () => store.close(),
  };
}
