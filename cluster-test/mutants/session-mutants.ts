/** Bugs in exactly-once writes and in the client's failover. */
import { cluster, sim, test, type Mutant, type Patch } from './mutant';

const TABLE = 'store/mvcc/session-table.ts';
const REQUEST = 'store/wire/client/pending-request.ts';
const SESSIONS = test('store/state/sessions');
const RESULTS = test('store/replica/proposals/original-result');
const FAILOVER = test('store/replica/failover');

function patch(file: string, old: string, next: string): readonly Patch[] {
  return [{ file, old, new: next }];
}

/** The session table, and the client that relies on it. */
export const SESSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'session: a repeated write is applied again',
    rule: 'S54',
    patches: patch(TABLE, `return session.outcomes.get(sequence) ?? 'new';`, `return 'new';`),
    killers: [SESSIONS, sim(), cluster('kill-leader,kill-follower')],
  },
  {
    name: 'session: a write below the floor counts as new',
    rule: 'S54',
    patches: patch(TABLE, ` || sequence < session.floor) return`, `) return`),
    killers: [SESSIONS],
  },
  {
    name: 'session: a write of an expired session is applied',
    rule: 'S55',
    patches: patch(
      'store/state/apply/stage-batch.ts',
      `    mark('write of an expired session rejected');`,
      `    if (revision > 0) return undefined;`,
    ),
    killers: [SESSIONS, sim()],
  },
  {
    name: 'session: the token is not compared',
    rule: 'S55',
    patches: patch(TABLE, `session?.token !== token ||`, `session === undefined || token < 0 ||`),
    killers: [SESSIONS],
  },
  {
    name: 'session: outcomes are not stored',
    rule: 'S54',
    patches: patch(
      'store/mvcc/session-record.ts',
      `  outcomes.forEach((outcome, sequence) => {`,
      `  new Map<number, WriteOutcome>().forEach((outcome, sequence) => {`,
    ),
    killers: [SESSIONS, sim()],
  },
  {
    name: 'session: eviction follows the order in memory',
    rule: 'S55',
    patches: patch(TABLE, `a.lastIndex - b.lastIndex`, `a.sessionId - b.sessionId`),
    killers: [SESSIONS],
  },
  {
    name: 'session: short-lived clients evict a busy one',
    rule: 'S55',
    patches: patch(TABLE, `    session.writes += 1;`, ``),
    killers: [SESSIONS],
  },
  {
    name: 'session: the table is not in the state hash',
    rule: 'S55',
    patches: patch(TABLE, `    addHash128(this.hash, hash);`, ``),
    killers: [SESSIONS],
  },
  {
    name: 'session: a repeat is evaluated on the present state',
    rule: 'S54',
    patches: patch('store/state/read/read-txn.ts', `budget.get(key, at, `, `budget.get(key, 0, `),
    killers: [RESULTS, sim()],
  },
  {
    name: 'session: a write in doubt moves to a new session',
    rule: 'S55',
    patches: patch(
      REQUEST,
      `'STORE_SESSION_EXPIRED' || this.#isInDoubt)`,
      `'STORE_SESSION_EXPIRED')`,
    ),
    killers: [FAILOVER, sim()],
  },
  {
    name: 'session: a write in doubt fails as not applied',
    rule: 'S26',
    patches: patch(
      REQUEST,
      `if (!this.#isInDoubt || outcome === 'unknown') return undefined;`,
      `if (outcome.length > 0) return undefined;`,
    ),
    killers: [test('store/wire/client/fail-over'), sim()],
  },
  {
    name: 'session: the client acknowledges writes that it still waits for',
    rule: 'S54',
    patches: patch(
      'store/wire/client/write-sessions.ts',
      `firstPending: this.#firstPending }`,
      `firstPending: sequence }`,
    ),
    killers: [FAILOVER],
  },
  {
    name: 'failover: the client ignores a newer term',
    rule: 'S58',
    patches: patch(
      'store/wire/client/failover-rule.ts',
      `if (here !== undefined && there`,
      `if (silenceFactor === 0 && here !== undefined && there`,
    ),
    killers: [test('store/wire/client/failover-rule')],
  },
  {
    name: 'failover: the list of a removed member replaces the addresses that the client knew',
    rule: 'S53',
    patches: patch(
      'store/wire/client/replica-selector.ts',
      `this.#addEndpoints(addresses);`,
      `this.#endpoints = addresses;`,
    ),
    killers: [test('store/wire/client/stale-members')],
  },
  {
    name: 'failover: the client never tolerates a longer silence',
    rule: 'S58',
    patches: patch(
      'store/wire/client/failover-search.ts',
      `this.#silenceFactor *= 2;`,
      `this.#silenceFactor *= 1;`,
    ),
    killers: [FAILOVER],
  },
];
