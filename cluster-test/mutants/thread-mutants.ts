/** Races between real threads, which the simulator cannot see. */
import { cluster, test, type Mutant } from './mutant';

/** Mutants that lose data only under an unlucky schedule. */
export const THREAD_MUTANTS: readonly Mutant[] = [
  {
    // The write nearly always wins the race against the next request, unless it is preempted.
    name: "the WAL's thread responds before it writes from a shared buffer",
    rule: 'R91',
    patches: [
      { old: `new ArrayBuffer(DATA_BYTES)`, new: `new SharedArrayBuffer(DATA_BYTES)` },
      { old: `postMessage(request, [buffer])`, new: `postMessage(request)` },
      { old: `    port.postMessage(response, [buffer]);\n`, new: `` },
      { old: `let written = 0;`, new: `port.postMessage({ number, buffer }); let written = 0;` },
    ].map((patch) => ({ file: 'base/node/disk-worker.ts', ...patch })),
    killers: [test('base/node/real-disk'), cluster('preempt,stop-leader')],
  },
];
