/** Bugs in the admission of writes, and in the members' backpressure. */
import { test, type Killer, type Mutant, type Patch } from './mutant';

const MODEL = test('raft/service/admission');
const ADMISSION = 'base/async/admission/admission.ts';
const WINDOW = 'base/async/admission/proposal-window.ts';

function overload(name: string, patch: Patch, killer: Killer = MODEL, rule = 'R110'): Mutant {
  return { name: `overload: ${name}`, rule, patches: [patch], killers: [killer] };
}

/** `--only=overload` selects them. */
export const ADMISSION_MUTANTS: readonly Mutant[] = [
  overload('a rejected write is proposed too', {
    file: ADMISSION,
    old: `      else this.#propose(ticket, nowMs);`,
    new: `      this.#propose(ticket, nowMs);`,
  }),
  overload('a withdrawn write stays queued', {
    file: ADMISSION,
    old: `if (place !== undefined) this.#queue.remove(place);`,
    new: ``,
  }),
  overload('a write that cannot finish is queued', {
    file: ADMISSION,
    old: `this.#bytesPerMs * waitMs`,
    new: `Infinity`,
  }),
  overload('the window ignores the delay', {
    file: WINDOW,
    old: `Math.min(ratio, this.#wasFull ? 4 : 1)`,
    new: `2`,
  }),
  overload('a slow disk keeps the smallest window', {
    file: WINDOW,
    old: `TARGET_FACTOR * this.#baseDelayMs`,
    new: `0`,
  }),
  overload('a stall counts as a low rate', {
    file: ADMISSION,
    old: `if (this.isStalled) this.#forgetRate();`,
    new: ``,
  }),
  overload('a lost window is never probed', {
    file: WINDOW,
    old: `nowMs - this.#lastSentMs >= PROBE_INTERVAL_MS`,
    new: `false`,
  }),
  overload(
    "a member ignores the client's timeout",
    {
      file: 'store/replica/proposals/client-writes.ts',
      old: `body.kind,\n      timeoutMs,`,
      new: `body.kind,`,
    },
    test('store/replica/overload'),
  ),
  overload(
    'followers outrun the apply of their leader',
    {
      file: 'raft/node/apply-pipeline.ts',
      old: `this.#waitingBytes += entry.data.length;`,
      new: ``,
    },
    test('raft/node/inbox'),
    'R111',
  ),
];
