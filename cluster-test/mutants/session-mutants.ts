/** Bugs in the sessions that apply a repeated write exactly once. */
import { cluster, sim, test, type Mutant } from './mutant';

/** Each applies a write twice, or reports a wrong outcome. */
export const SESSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'a repeated write is applied again',
    rule: 'S54',
    patches: [
      {
        file: 'store/mvcc/session-table.ts',
        old: `return session.outcomes.get(sequence) ?? 'new';`,
        new: `return 'new';`,
      },
    ],
    killers: [test('store/state/sessions'), sim(), cluster('kill-leader,kill-follower')],
  },
  {
    name: 'outcomes are not stored',
    rule: 'S54',
    patches: [
      {
        file: 'store/mvcc/session-record.ts',
        old: `  outcomes.forEach((outcome, sequence) => {`,
        new: `  new Map<number, WriteOutcome>().forEach((outcome, sequence) => {`,
      },
    ],
    killers: [test('store/state/sessions'), sim()],
  },
  {
    name: 'a repeat is evaluated on the present state',
    rule: 'S54',
    patches: [
      {
        file: 'store/state/read/read-txn.ts',
        old: `budget.get(key, at, `,
        new: `budget.get(key, 0, `,
      },
    ],
    killers: [test('store/replica/proposals/original-result'), sim()],
  },
  {
    name: 'the client acknowledges writes that it still waits for',
    rule: 'S54',
    patches: [
      {
        file: 'store/wire/client/write-sessions.ts',
        old: `firstPending: this.#firstPending }`,
        new: `firstPending: sequence }`,
      },
    ],
    killers: [test('store/replica/failover')],
  },
];
