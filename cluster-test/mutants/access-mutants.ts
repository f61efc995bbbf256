/** Bugs in authentication and authorization. */
import { test, type Mutant } from './mutant';

/** Each admits a caller or a server that must be rejected. */
export const ACCESS_MUTANTS: readonly Mutant[] = [
  {
    name: 'nested transactions need no rights',
    rule: 'S51',
    patches: [
      {
        file: 'store/command/rights-refusal.ts',
        old: `return mayTxn(rights, operation.txn, keysOfLease);`,
        new: `return true;`,
      },
    ],
    killers: [test('store/state/users')],
  },
  {
    name: 'a write with an id is proposed without its user',
    rule: 'S51',
    patches: [
      {
        file: 'store/replica/proposals/pending-proposals.ts',
        old: `this.submit(body, { writeId, caller }, demand)`,
        new: `this.submit(body, writeId ? { writeId } : { caller }, demand)`,
      },
    ],
    killers: [test('store/wire/access/access')],
  },
  {
    name: 'a write is proposed as trusted while authentication is off',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/access/user-store.ts',
        old: `return give({ ...attempt, caller: ANONYMOUS });`,
        new: `return give({ ...attempt, caller: undefined });`,
      },
    ],
    killers: [test('store/wire/access/user-store')],
  },
  {
    name: 'whatever says that it is a member is one',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/peer-access.ts',
        old: `return this.#isSigned && keys.isCurrent(password);`,
        new: `return true;`,
      },
    ],
    killers: [test('store/etcd/every-call')],
  },
  {
    name: 'TLS dials verify no server without a CA file',
    rule: 'N1',
    patches: [
      {
        file: 'runtime/replica/port-tls.ts',
        old: `isServerUnverified: tls.selfSignedDays !== undefined`,
        new: `isServerUnverified: ca === undefined`,
      },
    ],
    killers: [test('cli/commands/etcd/tls')],
  },
];
