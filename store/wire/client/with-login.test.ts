import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { realCredentials } from '../../../base/node';
import type { Network } from '../../../base/ports/network';
import {
  askEndpoint,
  askMembers,
  askTicket,
  createKvClient,
  openRemoteSnapshot,
  serveStatusOnly,
  withLogin,
  type AbortableKvClient,
} from '..';
import type { Revision } from '../../kv';
import type { MemberStatus } from '../../member-status';
import { SimReplicas } from '../../test-support/sim-replicas';

const LOGIN = { user: 'root', password: 'hunter2' };
const OWN = '00000000000000c1';
const OTHER = '00000000000000c2';
const ID = '00000000000000ee';
const key = utf8('a');
const range = { start: key, end: utf8('b') };
const revision = 1 as Revision;

type Call = (kv: AbortableKvClient, address: string) => Promise<unknown>;

/** A new call needs a row. `takeTurn` uses only a connection that another call has opened. */
const CALLS: Record<
  Exclude<keyof AbortableKvClient, 'close' | 'takeTurn' | 'isFollowing'>,
  Call
> = {
  get: (kv) => kv.get(key),
  list: (kv) => kv.list(range),
  count: (kv) => kv.count(range),
  watch: (kv) => kv.watch(range)[Symbol.asyncIterator]().next(),
  txn: (kv) => kv.txn({ compare: [], success: [], failure: [] }),
  txnInTurn: (kv) => kv.txnInTurn({ compare: [], success: [], failure: [] }, 0),
  optimisticPut: (kv) => kv.optimisticPut(key, key, revision),
  optimisticDelete: (kv) => kv.optimisticDelete(key, revision),
  compact: (kv) => kv.compact(revision),
  currentRevision: (kv) => kv.currentRevision(),
  grantLease: (kv) => kv.grantLease(5),
  revokeLease: (kv) => kv.revokeLease(ID),
  keepAliveLease: (kv) => kv.keepAliveLease(ID),
  leaseTimeToLive: (kv) => kv.leaseTimeToLive(ID),
  leaseList: (kv) => kv.leaseList(),
  atLeader: (kv) => kv.atLeader.leaseList(),
  status: (kv) => kv.status(),
  endpointStatus: (kv) => kv.endpointStatus(),
  memberList: (kv) => kv.memberList(),
  memberListAt: (kv, address) => kv.memberListAt(address),
  ownMemberListAt: (kv, address) => kv.ownMemberListAt(address),
  memberAdd: (kv) => kv.memberAdd({ memberId: ID, name: 'new', address: 'new:1' }),
  memberPromote: (kv) => kv.memberPromote(ID),
  memberRemove: (kv) => kv.memberRemove(ID),
  memberMove: (kv) => kv.memberMove(ID, 'new:1'),
  transferLeadership: (kv) => kv.transferLeadership(),
  withSignal: (kv) => kv.withSignal(new AbortController().signal).status(),
};

/** A member, and a listener that can take over its address and records what it receives. */
async function started() {
  const cluster = new SimReplicas('login', 1);
  cluster.credentials = realCredentials(4);
  await cluster.startAll();
  const member = await cluster.leader();
  const { simulator } = cluster;
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  const status = await run(member.replica!.status());
  const process = simulator.process('client');
  const { clock } = process;
  const plain = cluster.network.of(process);
  const { address } = member;
  const seen = { link: false, frame: false, password: false };
  const takeOver = async (shown: Partial<MemberStatus>): Promise<void> => {
    cluster.kill(member);
    await run(
      plain.listen(address, (link) => {
        seen.link = true;
        const handler = serveStatusOnly(
          link,
          clock,
          () => ({ ...status, ...shown }),
          () => true,
        );
        const onFrame = (frame: Uint8Array): void => {
          seen.frame = true;
          seen.password ||= Buffer.from(frame).includes(LOGIN.password);
          handler.onFrame(frame);
        };
        return { ...handler, onFrame };
      }),
    );
  };
  const seenIn = async (work: Promise<unknown>) => {
    Object.assign(seen, { link: false, frame: false, password: false });
    const limit = new Promise<void>((resolve) => clock.after(1_000, resolve));
    await run(Promise.race([work.catch(() => undefined), limit]));
    return { ...seen };
  };
  const client = (network: Network, more: { expectedClusterId?: string } = {}) =>
    createKvClient({ network, clock, random: simulator.random, endpoints: [address], ...more });
  return { run, clock, plain, address, takeOver, seenIn, client };
}

const NOTHING = { link: true, frame: false, password: false };

t.test('no call of a client sends anything to another cluster', async (t) => {
  const { run, plain, address, takeOver, seenIn, client } = await started();
  const used = withLogin(plain, LOGIN);
  const first = client(used);
  await run(first.status());
  first.close();
  await takeOver({ clusterId: OTHER });

  const inner = withLogin(plain, LOGIN);
  const wrapped: Network = {
    ...inner,
    dial: (to, protocol, handler) =>
      inner.dial(to, protocol, {
        onFrame: (frame) => handler.onFrame(frame),
        onClose: (reason) => handler.onClose(reason),
      }),
  };
  const clients = {
    'has reached its cluster': () => client(used),
    'was given the ID': () => client(withLogin(plain, LOGIN, OWN)),
    'expects the ID, behind a wrapper': () => client(wrapped, { expectedClusterId: OWN }),
  };
  for (const [name, call] of Object.entries(CALLS)) {
    for (const [how, connect] of Object.entries(clients)) {
      const kv = connect();
      t.same(await seenIn(call(kv, address)), NOTHING, `${name}, by a client that ${how}`);
      kv.close();
    }
    const meant = client(withLogin(plain, LOGIN), { expectedClusterId: OTHER });
    t.ok((await seenIn(call(meant, address))).password, `${name} logs in to the meant cluster`);
    meant.close();
  }
  const own = client(inner, { expectedClusterId: OTHER });
  t.ok((await seenIn(own.status())).password, 'a rejected cluster does not bind the login');
  own.close();
});

t.test('nor does a request on a connection of its own', async (t) => {
  const { run, clock, plain, address, takeOver, seenIn } = await started();
  const used = { clock, network: withLogin(plain, LOGIN) };
  t.match(await run(askEndpoint(used, address, 1_000)), { reachable: true });
  await takeOver({ clusterId: OTHER });
  const expecting = { clock, network: withLogin(plain, LOGIN), expectedClusterId: OWN };
  for (const edges of [used, expecting]) {
    t.same(await seenIn(askEndpoint(edges, address, 1_000)), NOTHING);
    t.same(await seenIn(askMembers(edges, address, 1_000)), NOTHING);
    t.same(await seenIn(askTicket(edges, address, ID, 1_000)), NOTHING);
    t.strictSame(await run(askTicket(edges, address, ID, 1_000)), {});
  }
  const download = { ...used, address, serializable: true, silenceMs: 1_000 };
  t.same(await seenIn(openRemoteSnapshot(download)), NOTHING);
  t.match(await run(askEndpoint(used, address, 1_000)), {
    reason: `it belongs to cluster ${OTHER}, not ${OWN}`,
  });
  t.match(await run(askEndpoint(expecting, address, 1_000)), { reason: 'another cluster' });
});

t.test('a login without a password is not bound to a cluster', async (t) => {
  const { run, clock, plain, address, takeOver } = await started();
  const edges = { clock, network: withLogin(plain, {}) };
  await run(askEndpoint(edges, address, 1_000));
  await takeOver({ clusterId: OTHER });
  t.match(await run(askEndpoint(edges, address, 1_000)), { status: { clusterId: OTHER } });
});

t.test('an empty member gets no password, whichever cluster it expects', async (t) => {
  for (const clusterId of [OWN, OTHER]) {
    const { clock, plain, address, takeOver, seenIn } = await started();
    await takeOver({ clusterId, role: 'empty' });
    const asked = askEndpoint({ clock, network: withLogin(plain, LOGIN, OWN) }, address, 1_000);
    t.same(await seenIn(asked), { ...NOTHING, frame: true });
    t.match(await asked, { status: { role: 'empty' } });
  }
});
