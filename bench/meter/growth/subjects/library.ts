/** `keelson/store` of any build, in this process: as a member's client, or as `openStore`. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Workspace } from '../../../../cluster-test/launch/workspace';
import type * as Entry from '../../../../runtime/store-entry';
import { familyOf } from '../../../../testing/command/process-table';
import { Cost } from '../costs';
import { restartMember, startMember } from './etcd';
import { TTL_SECONDS, type Store } from './store';

/** A store with all calls of the library. */
export interface Library extends Store {
  readonly kv: Entry.StoreClient;
}

/** A busy machine must not fail a row before its deadline. */
const PATIENT = { requestTimeoutMs: 600_000 };

/** A member, and a client of the native protocol. */
export async function startNative(command: string): Promise<Library> {
  const member = await startMember(command);
  const cost = new Cost([process.pid, member.process.pid]);
  const endpoints = [new URL(member.url).host];
  const kv = entryOf(command).connectStore({ ...PATIENT, endpoints, insecurePlaintext: true });
  const restart = async (): Promise<number[]> => [
    process.pid,
    await restartMember(member, () => kv.currentRevision()),
  ];
  return libraryOf(() => kv, {
    cost,
    restart: () => cost.across(restart),
    close: () => member.close(),
  });
}

/** A store in a directory, which is in memory if possible. */
export async function startOpened(command: string): Promise<Library> {
  const workspace = new Workspace('growth', existsSync('/dev/shm') ? '/dev/shm' : undefined);
  const options = { ...PATIENT, directory: workspace.directory, historyKeptMs: Infinity };
  const { openStore } = entryOf(command);
  let store = await openStore(options);
  const cost = new Cost(familyOf(process.pid));
  const restart = async (): Promise<readonly number[]> => {
    await store.close();
    store = await openStore(options);
    await store.ready();
    return familyOf(process.pid);
  };
  return libraryOf(() => store, {
    cost,
    restart: () => cost.across(restart),
    // The process ends next, and the store with it.
    close: () => workspace.close(),
  });
}

function entryOf(command: string): typeof Entry {
  return createRequire(command)(join(command, '../../runtime/store-entry.js')) as typeof Entry;
}

function libraryOf(
  current: () => Entry.StoreClient,
  own: Pick<Store, 'cost' | 'restart' | 'close'>,
): Library {
  return {
    ...own,
    get kv() {
      return current();
    },
    watch: async (target, onEvents, startRevision) => {
      const watch = current().watch(target, startRevision && { startRevision });
      const read = async (): Promise<void> => {
        for await (const batch of watch) if (batch.kind === 'events') onEvents(batch.events.length);
      };
      void read();
      // The member handles a connection's requests in order.
      await current().currentRevision();
      return () => watch.close();
    },
    lock: async (name) => {
      const lock = await current().lock(name, { ttlSeconds: TTL_SECONDS });
      return () => lock.release();
    },
  };
}
