/**
 * A process that opens a store, sends how long that took, and then runs tasks. It imports nothing
 * of the harness, which would load modules of Node.js ahead of the measured start.
 */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { OPENERS, type Store, type StoreModule } from './stores';

const KEYS = 100_000;
const VALUE = { name: 'Ada', visits: 1, text: 'x'.repeat(64) };
const RUN_MS = 1000;

type Step = (sequence: number) => unknown;

const range = (length: number): number[] => Array.from({ length }, (_, n) => n);

/** Returns how many steps were started within `ms`, once all have ended. */
async function repeat(step: Step, ms: number, inFlight: number): Promise<number> {
  const endMs = performance.now() + ms;
  let count = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() < endMs) await step(count++);
  };
  await Promise.all(range(inFlight).map(loop));
  return count;
}

async function warmRate(step: Step, inFlight: number): Promise<number> {
  await repeat(step, RUN_MS / 2, inFlight);
  const startMs = performance.now();
  return ((await repeat(step, RUN_MS, inFlight)) * 1000) / (performance.now() - startMs);
}

function setRate(store: Store, inFlight: number): Promise<number> {
  return warmRate((n) => store.set(`a${n % 100}`, { ...VALUE, n }), inFlight);
}

async function fill(store: Store): Promise<number> {
  const keys = range(KEYS).map((n) => `k${String(n).padStart(6, '0')}`);
  while (keys.length > 0) {
    await Promise.all(range(10).map(() => store.setAll(keys.splice(0, 100), VALUE)));
  }
  return KEYS;
}

async function listMs(store: Store): Promise<number> {
  const startMs = performance.now();
  const { length } = await store.list();
  if (length !== KEYS) throw new Error(`Listed ${length} of ${KEYS} keys`);
  return performance.now() - startMs;
}

const TASKS = {
  set: (store: Store) => setRate(store, 1),
  set64: (store: Store) => setRate(store, 64),
  get: (store: Store) => warmRate((n) => store.get(`a${n % 100}`), 1),
  increment: (store: Store) => repeat(() => store.increment('count'), 2 * RUN_MS, 8),
  count: (store: Store) => store.get('count'),
  fill,
  list: listMs,
};

/** A request to the process, which responds with a number. */
export type Task = keyof typeof TASKS;

async function main(name: StoreModule, path: string): Promise<void> {
  const load = createRequire(resolve('package.json'));
  const startMs = performance.now();
  const store = await OPENERS[name](load(name), path);
  await store.get('a0');
  process.send?.(performance.now() - startMs);
  const run = async (task: Task): Promise<unknown> => process.send?.(await TASKS[task](store));
  process.on('message', (task: Task) => void run(task));
  await new Promise((resolve) => process.once('disconnect', resolve));
  await store.close();
  process.exit();
}

void main(...(process.argv.slice(2) as [StoreModule, string]));
