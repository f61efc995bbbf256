/** Bugs in permission checks (S51). The first three were vulnerabilities in some etcd version. */
import { test, type Mutant } from './mutant';

const USERS = test('store/state/users');
const EVERY_CALL = test('store/etcd/every-call');
const FILE = 'store/command/rights-refusal.ts';

/** Each skips a permission check that a command needs. */
export const AUTH_MUTANTS: readonly Mutant[] = [
  {
    name: 'an old revision of users is believed',
    rule: 'S51',
    patches: [
      {
        file: 'store/auth/rights.ts',
        old: `if (caller.authRevision < auth.revision) return`,
        new: `if (caller.authRevision < 0) return`,
      },
    ],
    killers: [test('store/auth/auth'), USERS],
  },
  {
    name: 'nested transactions need no rights',
    rule: 'S51',
    patches: [
      {
        file: FILE,
        old: `return mayTxn(rights, operation.txn, keysOfLease);`,
        new: `return true;`,
      },
    ],
    killers: [USERS],
  },
  {
    name: 'the keys of a lease are not fetched for those who may not write them',
    rule: 'S51',
    patches: [
      {
        file: 'store/state/apply/evaluate.ts',
        old: `if (typeof rights !== 'object') return [];`,
        new: `if (rights !== null) return [];`,
      },
    ],
    killers: [USERS],
  },
  {
    name: 'a write with an id is proposed without its user',
    rule: 'S51',
    patches: [
      {
        file: 'store/replica/proposals/client-writes.ts',
        old: `{ writeId, ...(caller && { caller }) }`,
        new: `{ writeId }`,
      },
    ],
    killers: [test('store/wire/access/access')],
  },
  {
    name: 'any client may ask what members ask each other',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/peer-access.ts',
        old: `if (!mayBePeer || !isPeerCall(body))`,
        new: `if (!isPeerCall(body))`,
      },
    ],
    killers: [EVERY_CALL],
  },
  {
    name: 'a native watch outlives its permission',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/watch-guard.ts',
        old: `if (this.#refusal() === undefined) return`,
        new: `if (this.#handle !== undefined) return`,
      },
    ],
    killers: [test('runtime/replica/permissions')],
  },
  {
    name: 'a follower authorizes a lease call before it has caught up',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/access/user-leases.ts',
        old: `await this.#store.currentRevision();`,
        new: ``,
      },
    ],
    killers: [test('store/wire/access/user-leases')],
  },
  {
    name: 'the leader renews for a follower that takes authentication for disabled',
    rule: 'S51',
    patches: [{ file: 'store/replica/leases/lease-keeper.ts', old: `authorize?.();`, new: `` }],
    killers: [test('store/wire/access/user-leases')],
  },
  {
    name: 'the keys of a lease after a permitted range are not checked',
    rule: 'S51',
    patches: [
      { file: 'store/state/read/attached-keys.ts', old: `position = skipped.end;`, new: `` },
    ],
    killers: [test('store/wire/access/user-leases')],
  },
  {
    name: 'a token needs no signature of a member',
    rule: 'S51',
    patches: [
      {
        file: 'store/etcd/tokens.ts',
        old: `!this.#keys.isSigned(`,
        new: `false && !this.#keys.isSigned(`,
      },
    ],
    killers: [test('runtime/replica/member-keys')],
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
    killers: [EVERY_CALL],
  },
  {
    name: 'a first contact needs no proof',
    rule: 'S51',
    patches: [{ file: 'raft/transport/hello.ts', old: `verdict === 'unproven'`, new: `false` }],
    killers: [test('runtime/replica/joining')],
  },
  {
    name: 'a log ID is a credential',
    rule: 'S51',
    patches: [
      {
        file: 'raft/transport/hello.ts',
        old: `verdict === 'undialled'`,
        new: `verdict === 'undialled' && peer.logId === undefined`,
      },
    ],
    killers: [test('runtime/replica/joining')],
  },
  {
    name: 'a member with a root password is open until it has a quorum',
    rule: 'S51',
    patches: [
      {
        file: 'store/replica/membership/auth-evidence.ts',
        old: `options.config.awaitsAuthentication === true`,
        new: `false`,
      },
    ],
    killers: [test('runtime/etcd/member/root-password')],
  },
  {
    name: 'any caller gets a ticket',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/connection-access.ts',
        old: `await this.user?.confirmRoot();`,
        new: ``,
      },
    ],
    killers: [test('runtime/replica/joining')],
  },
  {
    name: 'a removed member is still one',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/peer-access.ts',
        old: ` && keys.isCurrent(password)`,
        new: ``,
      },
    ],
    killers: [EVERY_CALL],
  },
  {
    name: 'a rebuild opens the state to every caller',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/server/status-only.ts',
        old: `!isOwnPassword(body.password)`,
        new: `false`,
      },
    ],
    killers: [test('store/replica/membership/known-members')],
  },
  {
    name: 'an old password administers through a member that lags',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/access/user-store.ts',
        old: `if (need === rootAlone) await this.#store.currentRevision();`,
        new: ``,
      },
    ],
    killers: [EVERY_CALL],
  },
  {
    name: 'an old password keeps its watch',
    rule: 'S51',
    patches: [
      {
        file: 'store/wire/access/lasting-reader.ts',
        old: ` || login.secrets !== secretsOf(auth, login.caller)`,
        new: ``,
      },
    ],
    killers: [EVERY_CALL],
  },
];
