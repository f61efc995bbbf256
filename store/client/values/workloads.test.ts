/**
 * Generated workloads on simulated members: slow transactions among fast updates. Each must commit
 * within a few runs, and no update may wait longer than `store/DETAILS.md` says.
 * `KEELSON_SEEDS=from..to` chooses other seeds.
 */
import t from 'tap';
import { delay, type Clock } from '../../../base/ports/clock';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { SimReplicas } from '../../test-support/sim-replicas';
import { LAPSE_MS } from '../../wire';
import { StoreClient } from '../store-client';

const [FROM = 0, TO = isLongRun ? 60 : 4] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
/** For the requests of one run on the simulated network and disks. */
const REQUESTS_MS = 100;
const WORKER_MS = 1_000;

/** A slow caller, which makes two transactions. */
interface Slow {
  readonly keys: number;
  readonly functionMs: number;
  /** The caller draws its keys again in each run. */
  readonly isRoaming: boolean;
  /** The function spreads its time between its reads. */
  readonly isSequential: boolean;
}

interface Workload {
  readonly members: number;
  readonly clients: number;
  readonly keys: number;
  /** Each updates one key after another. */
  readonly writers: number;
  readonly writerFunctionMs: number;
  readonly slow: readonly Slow[];
  /** Each reads one unchanging key that all share, and updates a busy key of its own. */
  readonly workers: number;
}

function generate(random: Random): Workload {
  const keys = random.pick([1, 2, 5, 6, 12, 30, 128]);
  return {
    members: random.pick([1, 3]),
    clients: random.pick([1, 2, 5]),
    keys,
    writers: random.pick([1, 4, 8]),
    writerFunctionMs: random.pick([0, 0, 30, 150]),
    slow: Array.from({ length: 1 + random.below(3) }, () => ({
      keys: random.pick([keys, Math.ceil(keys / 2), Math.min(keys, 3)]),
      functionMs: random.pick([120, 400, 1_500]),
      isRoaming: random.below(2) === 0,
      isSequential: keys <= 12 && random.below(2) === 0,
    })),
    workers: random.pick([0, 4, 8]),
  };
}

function draw(random: Random, count: number, from: number): string[] {
  const keys = Array.from({ length: from }, (_, i) => `k${i}`);
  return Array.from({ length: count }, () => keys.splice(random.below(keys.length), 1)).flat();
}

/** Resolves with the time that it took. A fast writer keeps the worker's own key busy. */
async function work(store: StoreClient, rival: StoreClient, key: string, clock: Clock) {
  const view = store.values<number>('workers/');
  const startMs = clock.monotonicMs();
  let isDone = false;
  const compete = async () => {
    while (!isDone) {
      await rival.values<number>('workers/').update(key, (n = 0) => n + 1);
      await delay(clock, WORKER_MS / 3);
    }
  };
  const competing = compete();
  await store.transaction(async (tx) => {
    const step = (await tx.get(view, 'config')) ?? 1;
    tx.set(view, key, ((await tx.get(view, key)) ?? 0) + step);
    await delay(clock, WORKER_MS);
  });
  const tookMs = clock.monotonicMs() - startMs;
  isDone = true;
  await competing;
  return tookMs;
}

async function simulate(seed: number, workload: Workload) {
  const cluster = new SimReplicas(`workload ${seed}`, workload.members);
  await cluster.startAll();
  await cluster.leader();
  const random = cluster.simulator.random.fork('calls');
  const { clock } = cluster.simulator.process('callers');
  const clients = Array.from({ length: workload.clients }, (_, i) => {
    const { kv, process } = cluster.client([cluster.endpoints[i % workload.members]!]);
    return new StoreClient(kv, process.clock);
  });
  const seen = { increments: 0, mostRuns: 0, longestUpdateMs: 0 };
  let isDone = false;

  const write = async (store: StoreClient) => {
    while (!isDone) {
      const startMs = clock.monotonicMs();
      await store.values<number>('/').update(`k${random.below(workload.keys)}`, async (n = 0) => {
        await delay(clock, workload.writerFunctionMs);
        return n + 1;
      });
      seen.increments += 1;
      seen.longestUpdateMs = Math.max(seen.longestUpdateMs, clock.monotonicMs() - startMs);
      await delay(clock, random.below(200));
    }
  };
  const transact = async (store: StoreClient, slow: Slow) => {
    const view = store.values<number>('/');
    let keys = draw(random, slow.keys, workload.keys);
    let runs = 0;
    await store.transaction(async (tx) => {
      seen.mostRuns = Math.max(seen.mostRuns, ++runs);
      if (runs > 30) throw new Error('It starves');
      if (slow.isRoaming) keys = draw(random, slow.keys, workload.keys);
      const steps = slow.isSequential ? keys.map((key) => [key]) : [keys];
      for (const step of steps) {
        await Promise.all(
          step.map(async (key) => tx.set(view, key, ((await tx.get(view, key)) ?? 0) + 1)),
        );
        await delay(clock, slow.functionMs / steps.length);
      }
    });
    seen.increments += slow.keys;
  };

  const run = <T>(work: Promise<T>) => cluster.simulator.runUntilSettled(work, 600_000);
  await run(Promise.all(clients.map((each) => each.currentRevision())));
  const writing = Array.from({ length: workload.writers }, () => write(random.pick(clients)));
  const transacting = workload.slow.map(async (slow) => {
    const store = random.pick(clients);
    for (let i = 0; i < 2; i++) await transact(store, slow);
  });
  const working = Array.from({ length: workload.workers }, (_, i) =>
    work(random.pick(clients), random.pick(clients), `w${i}`, clock),
  );
  await run(Promise.all([Promise.all(transacting).finally(() => (isDone = true)), ...writing]));
  const longestWorkMs = Math.max(0, ...(await run(Promise.all(working))));
  const entries = await run(clients[0]!.values<number>('/').list());
  const sum = entries.reduce((total, { value }) => total + value, 0);
  return { ...seen, sum, longestWorkMs, failures: cluster.failures };
}

for (let seed = FROM; seed < TO; seed++) {
  t.test(
    `slow transactions commit, and others wait for a bounded time, seed ${seed}`,
    async (t) => {
      const workload = generate(new SeededRandom(`workload ${seed}`));
      const { slow, writers, writerFunctionMs } = workload;
      const seen = await simulate(seed, workload);
      t.comment(JSON.stringify({ ...workload, ...seen }));
      t.equal(seen.sum, seen.increments);
      t.strictSame(seen.failures, []);
      t.ok(seen.longestWorkMs < 3 * WORKER_MS, 'the workers make their two runs side by side');
      // One run without a turn, one under its claim, and one for each older claim that may roam.
      const runsMax = 2 + slow.filter(({ isRoaming }) => isRoaming).length;
      t.ok(seen.mostRuns <= runsMax, `${seen.mostRuns} runs, at most ${runsMax}`);
      const runsMs = [
        ...slow.map((each) => each.functionMs),
        ...Array<number>(writers).fill(writerFunctionMs),
      ];
      const boundMs = runsMs.reduce(
        (sum, ms) => sum + 2 * (ms + REQUESTS_MS),
        LAPSE_MS * slow.length,
      );
      t.ok(seen.longestUpdateMs <= boundMs, `${seen.longestUpdateMs} ms, at most ${boundMs}`);
    },
  );
}
