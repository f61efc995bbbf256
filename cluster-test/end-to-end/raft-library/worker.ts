/** A process with one member of `startRaftNode`, of any build. Its parent calls it over IPC. */
import { createRequire } from 'node:module';
import { inspect } from 'node:util';
import type * as Library from '../../../runtime/raft-entry';

/** Adds `count` records of about 100 bytes, or throws. `alias` makes one record shared. */
export interface RecordsCommand {
  readonly count?: number;
  readonly fail?: boolean;
  readonly alias?: boolean;
  /** Added to the first counter. */
  readonly add?: number;
}

/** The first message to the process. */
export interface WorkerStart {
  /** The path of `keelson/raft`. */
  readonly library: string;
  readonly options: Omit<Library.StartRaftNodeOptions, keyof Library.RaftStateMachine> & {
    /** The initial state has one counter this many times. */
    readonly counters?: number;
  };
}

/** What the parent can call. */
export type WorkerCalls = Awaited<ReturnType<typeof start>>;

async function start({ library, options: { counters = 0, ...options } }: WorkerStart) {
  const { startRaftNode } = createRequire(__filename)(library) as typeof Library;
  let state = {
    size: 0,
    records: {} as Record<string, object | undefined>,
    counters: Array<{ n: number }>(counters).fill({ n: 0 }),
  };
  const lines: string[] = [];
  const log = (...line: unknown[]): unknown => lines.push(JSON.stringify(line));
  let snapshots = 0;
  const node = await startRaftNode({
    bootstrap: true,
    ...options,
    logger: { info: () => undefined, warn: log, error: log },
    apply: ({ count = 0, fail, alias, add = 0 }: RecordsCommand) => {
      if (fail === true) throw new Error('as requested');
      for (let i = 0; i < count; i++) {
        state.records[`key-${state.size++}`] = { id: i, name: 'x'.repeat(60), done: false };
      }
      if (alias === true) state.records['alias'] = state.records['key-0'];
      if (state.counters[0] !== undefined) state.counters[0].n += add;
      return state.size;
    },
    snapshot: () => {
      snapshots += 1;
      return state;
    },
    restore: (saved) => (state = saved),
  });
  return {
    ...node,
    size: () => node.read(() => state.size),
    isShared: () => node.read(() => state.records['alias'] === state.records['key-0']),
    counters: () => node.read(() => state.counters.map(({ n }) => n).join()),
    log: () => lines.join('\n'),
    snapshotCalls: () => snapshots,
  };
}

let calls: object = { start: async (given: WorkerStart) => void (calls = await start(given)) };
process.on('disconnect', () => process.exit());
process.on('message', ({ id, name, args }: { id: number; name: string; args: unknown[] }) => {
  const call = Reflect.get(calls, name) as (...all: unknown[]) => unknown;
  Promise.try(call, ...args).then(
    (value) => process.send?.({ id, value }),
    (error: unknown) => process.send?.({ id, error: inspect(error) }),
  );
});
