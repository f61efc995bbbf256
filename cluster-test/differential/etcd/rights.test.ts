/**
 * Authorization of requests other than key reads and writes matches etcd's. Root, a user without
 * permissions, a client without a token and one with an invalid token send every request to both
 * stores. etcd added several checks only in 2026 (CVE-2026-33413); keelson rejects what newer
 * versions reject, even if an older one allows it.
 */
import { finished } from 'node:stream/promises';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import {
  ALARM_ACTIONS,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
  type Given,
  type Method,
  type MethodKind,
} from '../../../store/etcd/proto';
import { EtcdCaller, idOf } from '../../../store/test-support/etcd-member';
import { startOracle, whyUnusable } from './etcd-oracle';
import { startServedStore } from './keelson-store';

type Headers = Readonly<Record<string, string>>;
type Ask = (caller: EtcdCaller, headers: Headers) => Promise<unknown>;

const MISSING = idOf(1);
/** A lease on a key that only root may access. */
const LEASE = idOf(2);
const key = utf8('x');
const FUTURE = 999_999 as never;

/** Requests, grouped by who etcd 3.7 allows to make them: any client, any user, or only root. */
const QUESTIONS: Readonly<Record<'anyCaller' | 'users' | 'root', Readonly<Record<string, Ask>>>> = {
  anyCaller: { 'auth status': unary(Auth.authStatus, {}) },
  users: {
    status: unary(Maintenance.status, {}),
    alarms: unary(Maintenance.alarm, { action: ALARM_ACTIONS.GET }),
    members: unary(Cluster.memberList, {}),
    'linearizable members': unary(Cluster.memberList, { linearizable: true }),
    'lease grant': unary(Lease.grant, { ttl: 100 }),
    'revocation of a missing lease': unary(Lease.revoke, { leaseId: MISSING }),
    'renewal of a missing lease': stream(Lease.keepAlive, { leaseId: MISSING }),
    'TTL of a missing lease': unary(Lease.timeToLive, { leaseId: MISSING }),
    'TTL of a lease': unary(Lease.timeToLive, { leaseId: LEASE }),
    'own user': unary(Auth.userGet, { name: 'eve' }),
  },
  root: {
    hash: unary(Maintenance.hash, {}),
    'hash of history': unary(Maintenance.hashKv, {}),
    defragmentation: unary(Maintenance.defragment, {}),
    'alarm disarm': unary(Maintenance.alarm, { action: ALARM_ACTIONS.DEACTIVATE }),
    'a snapshot': stream(Maintenance.snapshot, {}),
    'leader transfer': unary(Maintenance.moveLeader, { targetId: MISSING }),
    'member removal': unary(Cluster.memberRemove, { memberId: MISSING }),
    'promotion of a member': unary(Cluster.memberPromote, { memberId: MISSING }),
    compaction: unary(KV.compact, { revision: FUTURE }),
    "others' keys": unary(KV.range, { key }),
    'keys of a lease': unary(Lease.timeToLive, { leaseId: LEASE, keys: true }),
    'all leases': unary(Lease.leases, {}),
    'renewal of a lease': stream(Lease.keepAlive, { leaseId: LEASE }),
    'all users': unary(Auth.userList, {}),
    'another user': unary(Auth.userGet, { name: 'adam' }),
    'role permissions': unary(Auth.roleGet, { role: 'none' }),
    // Must be last, because root's request revokes the lease.
    'revocation of a lease': unary(Lease.revoke, { leaseId: LEASE }),
  },
};

const NO_NAME = '3 etcdserver: user name is empty';
const WRONG_TOKEN = '16 etcdserver: invalid auth token';
const DENIED = '7 etcdserver: permission denied';
/** The error that etcd returns to each caller for each group; undefined if it is allowed. */
const REFUSALS: Readonly<
  Record<string, Readonly<Record<keyof typeof QUESTIONS, string | undefined>>>
> = {
  anonymous: { anyCaller: undefined, users: NO_NAME, root: NO_NAME },
  'a wrong token': { anyCaller: WRONG_TOKEN, users: WRONG_TOKEN, root: WRONG_TOKEN },
  eve: { anyCaller: undefined, users: undefined, root: DENIED },
  root: { anyCaller: undefined, users: undefined, root: undefined },
};

/** keelson follows etcd 3.7, which allows these. Some 3.5 releases reserve them for root. */
const ROOT_ONLY_IN_3_5 = ['auth status for anonymous', 'auth status for eve', 'status for eve'];

function unary<Request extends object>(
  method: Method<'unary', Request, object>,
  request: Given<Request>,
): Ask {
  return (caller, headers) => caller.ask(method, request, headers);
}

function stream<Request extends object>(
  method: Method<Exclude<MethodKind, 'unary'>, Request, object>,
  request: Given<Request>,
): Ask {
  return async (caller, headers) => {
    const call = caller.open(method, headers);
    call.resume().end(request);
    await finished(call);
  };
}

/** The outcome for each request and caller: `yes`, or the error's code and message. */
async function answersOf(address: string): Promise<ReadonlyMap<string, string>> {
  const caller = new EtcdCaller(address);
  const logIn = async (name: string): Promise<Headers> => {
    const { token } = await caller.ask(Auth.authenticate, { name, password: name });
    return { token };
  };
  await caller.ask(Lease.grant, { ttl: 1_000, leaseId: LEASE });
  await caller.ask(KV.put, { key, leaseId: LEASE });
  for (const name of ['root', 'eve']) await caller.ask(Auth.userAdd, { name, password: name });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const headers: Readonly<Record<string, Headers>> = {
    anonymous: {},
    'a wrong token': { token: 'eve.1' },
    eve: await logIn('eve'),
    root: await logIn('root'),
  };
  const answers = new Map<string, string>();
  for (const who of Object.keys(REFUSALS)) {
    for (const [what, ask] of Object.values(QUESTIONS).flatMap(Object.entries<Ask>)) {
      const answer = await ask(caller, headers[who] ?? {}).then(
        () => 'yes',
        (error: unknown) => {
          const { code, details } = error as { readonly code: number; readonly details: string };
          return `${code} ${details}`;
        },
      );
      answers.set(`${what} for ${who}`, answer);
    }
  }
  caller.close();
  return answers;
}

t.test(
  'callers that etcd rejects are rejected, and all others get the same responses',
  { skip: whyUnusable('etcd') ?? false, timeout: 120_000 },
  async (t) => {
    const etcd = await startOracle('etcd');
    const keelson = await startServedStore(new SeededRandom('rights'));
    t.teardown(async () => {
      await keelson.close();
      await etcd.close();
    });
    const ours = await answersOf(keelson.address);
    const theirs = await answersOf(etcd.address);
    for (const [who, refusals] of Object.entries(REFUSALS)) {
      for (const [admitted, questions] of Object.entries(QUESTIONS)) {
        const refusal = refusals[admitted as keyof typeof QUESTIONS];
        for (const question of Object.keys(questions)) {
          const what = `${question} for ${who}`;
          const reference = theirs.get(what) ?? '';
          const isStricter =
            ROOT_ONLY_IN_3_5.includes(what) && [NO_NAME, DENIED].includes(reference);
          const answer = isStricter ? 'yes' : reference;
          const isMissing = answer.startsWith('12 ');
          t.equal(ours.get(what), refusal ?? (isMissing ? 'yes' : answer), what);
          if (refusal === undefined) t.notMatch(answer, /user name is empty|denied|token/, what);
        }
      }
    }
  },
);
