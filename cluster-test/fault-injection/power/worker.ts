/** A program that embeds one member, with `openStore` or `startRaftNode`, and serves its parent. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as RaftLibrary from '../../../runtime/raft-entry';
import type * as StoreLibrary from '../../../runtime/store-entry';
import { storeConnection, type Requests, type WorkerRequest } from './connections';
import { keysOf, type Batch, type Stored } from './ledger';

/** The program's only argument, as JSON. */
export interface WorkerStart {
  readonly library: 'store' | 'raft';
  /** The folder of the package to load it from. */
  readonly build: string;
  readonly directory: string;
  readonly id: string;
  readonly members: Readonly<Record<string, string>>;
}

/** Low, so that a short load crosses snapshots, and a stopped member soon needs one. */
const SNAPSHOT_EVERY_ENTRIES = 50;

const { library, build, ...place } = JSON.parse(process.argv[2] ?? '') as WorkerStart;
const entry: unknown = createRequire(__filename)(join(build, `dist/runtime/${library}-entry.js`));
// Any start may be the first that completes. A stopped member must soon need a snapshot.
const options = {
  ...place,
  bootstrap: true,
  retainedLogBytes: 0,
  profile: 'up',
  logger: console,
} as const;

async function startStore({ openStore }: typeof StoreLibrary): Promise<Requests> {
  const { directory, members, logger } = options;
  const isAlone = Object.keys(members).length === 1;
  const store = await openStore(isAlone ? { directory, logger } : options);
  store.ended.catch(() => process.exit(1));
  return storeConnection(store);
}

async function startRaft({ startRaftNode }: typeof RaftLibrary): Promise<Requests> {
  let state = { revision: 0, keys: [] as Stored[] };
  const node = await startRaftNode({
    ...options,
    snapshotEveryEntries: SNAPSHOT_EVERY_ENTRIES,
    apply: (command: Batch | string) => {
      const revision = ++state.revision;
      if (typeof command === 'string') {
        state.keys = state.keys.filter(({ key }) => !key.startsWith(command));
      } else {
        state.keys.push(...keysOf(command).map((key) => ({ key, value: command.value, revision })));
      }
      return revision;
    },
    snapshot: () => state,
    restore: (saved) => (state = saved),
  });
  return {
    put: (batch) => node.propose(batch),
    delete: (prefix) => node.propose(prefix),
    compact: () => Promise.resolve(),
    list: (prefix) => node.read(() => state.keys.filter(({ key }) => key.startsWith(prefix))),
  };
}

function serve(requests: Requests): void {
  process.on('message', ({ id, method, argument }: WorkerRequest) => {
    requests[method](argument as never).then(
      (value) => process.send?.({ id, value }),
      (error: unknown) => process.send?.({ id, error: String(error) }),
    );
  });
  process.stdout.write('the program is ready\n');
}

process.on('disconnect', () => process.exit());
// A failed start is an unhandled rejection, which prints the error and ends the process.
void (library === 'store' ? startStore(entry as never) : startRaft(entry as never)).then(serve);
