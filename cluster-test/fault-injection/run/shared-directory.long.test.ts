/**
 * Goal: a directory that processes share keeps the store's guarantees while they are killed and
 * paused.
 * Method: the store workloads of the cluster test make their requests inside three such processes,
 * and its checker judges the history. Watches must outlive those processes, so they run here, on
 * the host's socket. `KEELSON_FAULTS` sets the number of faults.
 */
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom, WsNetwork } from '../../../base/node';
import type { Random } from '../../../base/ports/random';
import { openSharedDirectory } from '../../../runtime/library/store/shared/shared-directory';
import {
  hostOf,
  startSharing,
  type SharingProcess,
} from '../../../runtime/library/store/shared/test-support';
import { createKvClient, type KvClient } from '../../../store/wire';
import { judge } from '../check/judge';
import { HistoryWriter, readHistory } from '../history/history-file';
import { TIMELINE } from '../history/record';
import { bank, openAccounts } from '../load/bank';
import { leases } from '../load/leases';
import { Notebook, pause } from '../load/notebook';
import { NotedStore } from '../load/noted-store';
import { observers } from '../load/observers';
import { registerLists, registers } from '../load/registers';
import { StoreWatch } from '../load/store-watch';
import { wordLists } from '../load/word-lists';
import { several, type Worker, type Workplace } from '../load/workload';

const FAULTS = Number(process.env['KEELSON_FAULTS'] ?? 8);
const WORKLOADS = [registers, registerLists, wordLists, bank, leases, observers];
/** Longer than a connection may be silent. */
const LONG_PAUSE_MS = 5_500;

/** A client whose calls run in whichever process has the place `index`. */
function clientIn(processes: readonly SharingProcess[], index: number): KvClient {
  const call =
    (method: string) =>
    (...args: unknown[]) =>
      processes[index % processes.length]!.ask(`store.${method}(...args)`, ...args);
  return new Proxy({} as KvClient, { get: (_, method: string) => call(method) });
}

/** In turn, it kills the host, pauses it, kills any process, and pauses any. */
async function injectFaults(directory: string, processes: SharingProcess[], random: Random) {
  for (let fault = 0; fault < FAULTS; fault++) {
    await Promise.all(processes.map(({ ask }) => ask('store.ready()')));
    await pause(random.below(500));
    const host = processes.findIndex(({ pid }) => pid === hostOf(directory));
    const index = fault % 4 < 2 ? host : random.below(processes.length);
    const victim = processes[index]!;
    if (fault % 2 === 0) {
      await victim.kill();
      processes[index] = startSharing({ directory, requestTimeoutMs: 30_000 });
    } else {
      victim.signal('SIGSTOP');
      await pause(fault % 12 === 1 || fault % 12 === 11 ? LONG_PAUSE_MS : random.below(1_000));
      victim.signal('SIGCONT');
    }
  }
}

t.test('the history of a shared directory is legal, under kills and pauses', async (t) => {
  const root = t.testdir();
  const directory = join(root, 'data');
  const historyPath = join(root, 'history');
  const { random } = systemRandom();
  const processes = several(3, () => startSharing({ directory, requestTimeoutMs: 30_000 }));
  const writer = new HistoryWriter(historyPath);
  const notebook = new Notebook(writer);
  const watches = new Map<string, StoreWatch>();
  let isRunning = true;
  t.teardown(async () => {
    isRunning = false;
    await Promise.all([...watches.values()].map((each) => each.stop()));
    await Promise.all(processes.map(({ kill }) => kill()));
  });

  const opened = await openSharedDirectory(directory);
  t.teardown(() => opened.held.close());
  const network = new WsNetwork({ security: { kind: 'plaintext' }, socketPath: opened.socketPath });
  let clients = 0;
  const store = (name: string) => new NotedStore(name, clientIn(processes, clients++), notebook);
  const watch = (client: string, range: string, after: number) => {
    const kv = createKvClient({ network, clock: new RealClock(), random, endpoints: ['host'] });
    watches.set(client, new StoreWatch({ client, kv, notebook, range, after }));
    return watches.get(client)!;
  };
  const startRevision = (await store(TIMELINE).read(''))!.revision;
  const timeline = watch(TIMELINE, '', startRevision);
  await openAccounts(store('bank-0'));
  const place = { random, startRevision, notebook, store, watch } as Workplace;
  const work = async ({ next, pauseMs }: Worker) => {
    while (isRunning) {
      await next();
      await pause(2 * Math.min(pauseMs, 1_000) * random.unit());
    }
  };
  const lanes = WORKLOADS.flatMap((workload) => workload(place)).map(work);
  await injectFaults(directory, processes, random);
  isRunning = false;
  await Promise.all(lanes);

  t.ok(await store('at the end').read('', { freshness: 'final' }));
  for (const each of [...watches.values()].reverse()) {
    while (!(await each.isCurrent())) await pause(100);
    if (each !== timeline) await each.stop();
  }
  await timeline.stop();
  writer.close();
  const { breaches, isComplete, counts } = judge(readHistory(historyPath));
  t.comment(JSON.stringify({ ...counts, errors: Object.fromEntries(notebook.errors) }));
  t.strictSame(breaches, []);
  t.ok(isComplete);
  t.ok(notebook.acknowledged.length > FAULTS, 'writes succeeded');
});
