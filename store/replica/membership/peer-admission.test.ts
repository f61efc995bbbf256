/** Whose hello is admitted. `runtime/replica/joining.test.ts` has real members. */
import t from 'tap';
import { RealClock, realCredentials, RealDisk } from '../../../base/node';
import type { Network } from '../../../base/ports/network';
import type { Hello } from '../../../raft/transport/codec';
import { EMPTY_AUTH_TABLE } from '../../auth';
import { initialMemberTable } from '../../mvcc';
import type { StateStore } from '../../state';
import { SimReplicas } from '../../test-support/sim-replicas';
import { MemberKeys } from '../../wire';
import { openIdentity } from '../records/identity';
import { AuthEvidence } from './auth-evidence';
import { MemberAdmission } from './peer-admission';

const peerOf = (memberId: string) => ({ memberId, name: memberId, address: `${memberId}:1` });

/** A member whose table lists the voters a and b. An empty `secret` turns authentication off. */
function member(
  memberId: string,
  secret: string,
  evidence: Pick<AuthEvidence, 'index' | 'note' | 'isAwaiting'> = {
    index: 0,
    note: () => undefined,
    isAwaiting: () => false,
  },
  certified?: { readonly peerUrlsOf: (address: string) => readonly string[] },
) {
  const keys = new MemberKeys(realCredentials(), { memberId, incarnation: 1 }, () => ['a', 'b']);
  const table = initialMemberTable(['a', 'b'].map(peerOf));
  const members = new Map(table.members).set('a', { ...table.members.get('a')!, logId: 'log-a' });
  const now = { index: 9, secret };
  const state = {
    auth: () => ({ ...EMPTY_AUTH_TABLE, isEnabled: now.secret !== '', tokenSecret: now.secret }),
    members: () => ({ ...table, members }),
    applied: () => ({ index: now.index, confState: { voters: ['a', 'b'] } }),
  } as unknown as StateStore;
  const config = { clusterId: 'c', ...peerOf(memberId), peers: [], hasCertifiedPeers: !!certified };
  const options = { ...certified, config, network: {} as Network, clock: new RealClock() };
  const admission = new MemberAdmission({
    options,
    state: { current: state },
    keys,
    evidence,
    fail: (error) => t.error(error),
  });
  const hello = { memberId, logId: `log-${memberId}`, proof: admission.proof() } as Hello;
  return { admission, keys, hello, now, config, options };
}

const withoutProof = (memberId: string) => ({ memberId, logId: `log-${memberId}` }) as Hello;

t.test('a leader that this member has never heard of needs the secret, or a witness', (t) => {
  const { admission, keys } = member('a', 'secret');
  const { hello } = member('new', 'secret');
  t.equal(admission.judge(hello, false), 'admitted');
  t.equal(
    admission.judge({ ...hello, memberId: 'other' }, false),
    'unproven',
    'a ticket has one ID',
  );
  for (const secret of ['changed', '']) {
    const leader = member('new', secret);
    t.equal(admission.judge(leader.hello, true), 'unproven');
    keys.merge(leader.keys.announce());
    t.equal(admission.judge(leader.hello, false), 'admitted', 'a peer has passed its key on');
  }
  t.equal(member('a', '').admission.judge(withoutProof('new'), false), 'admitted', 'without users');
  t.end();
});

t.test('a founder needs no proof at its own address', (t) => {
  const { admission } = member('a', 'secret');
  t.equal(admission.judge(withoutProof('b'), false), 'undialled');
  t.equal(admission.judge(withoutProof('b'), true), 'admitted');
  t.end();
});

t.test('a peer without a proof makes no other peer exempt', (t) => {
  const { admission } = member('a', 'secret');
  admission.onAccepted(withoutProof('b'));
  t.equal(admission.judge(withoutProof('new'), false), 'unproven');
  t.equal(admission.judge(withoutProof('b'), false, true), 'undialled', 'not even for itself');
  t.end();
});

t.test('a proof has the index in its fourth position, where every peer reads it', (t) => {
  t.match(member('b', 'secret').hello.proof, /^\S+ \S+ {2}9$/);
  t.end();
});

t.test('a member that has seen authentication stays closed until it has caught up', async (t) => {
  const disk = new RealDisk(t.testdir());
  const identity = await openIdentity({ disk });
  const open = async (clusterId = 'c') =>
    new AuthEvidence(await openIdentity({ disk }), { clusterId });
  const stranger = member('new', '').hello;
  const peer = member('b', 'secret');
  peer.now.index = 20;
  const evidence = new AuthEvidence(identity, { clusterId: 'c' });
  const lagging = member('a', '', evidence).admission;
  t.equal(lagging.judge(stranger, false), 'admitted', 'it cannot know yet');
  lagging.onAccepted({ ...peer.hello, proof: peer.admission.proof() });
  t.equal(lagging.judge(stranger, false), 'unproven');
  await identity.settled();
  const again = await openIdentity({ disk });
  const reopened = new AuthEvidence(again, { clusterId: 'c' });
  const { admission, now } = member('a', '', reopened);
  t.equal(admission.judge(stranger, false), 'unproven', 'after a restart');
  t.equal(admission.judge(withoutProof('b'), true), 'admitted', 'a peer at its address');
  const at = (index: number, isEnabled = false) =>
    reopened.isAheadOf({
      applied: () => ({ index }),
      auth: () => ({ isEnabled }),
    } as unknown as StateStore);
  t.strictSame([at(19), at(19, true), at(20)], [true, false, false]);
  now.index = 21;
  t.equal(admission.judge(stranger, false), 'admitted', 'it was disabled again');
  Object.assign(now, { index: 30, secret: 'secret' });
  admission.onApplied();
  await again.settled();
  t.equal((await open()).index, 30, 'for a crash that undoes the batch');
  t.equal((await open('other')).index, 0);
  for (const index of [NaN, Infinity, 30.5, 29]) reopened.note(index);
  t.equal(reopened.index, 30, 'a hello without a valid, later index changes nothing');
});

t.test("neither this member's log ID nor a peer's admits a stranger", (t) => {
  const stranger = member('new', '');
  const hello = { ...stranger.hello, proof: stranger.admission.proof() };
  const { admission } = member('a', 'secret');
  t.equal(admission.judge(hello, false), 'unproven');
  admission.onAccepted(member('b', 'secret').hello);
  for (const forged of [member('b', '').hello, withoutProof('b')]) {
    t.equal(admission.judge(forged, false, true), 'undialled');
  }
  t.end();
});

t.test('a peer that only the settings list is trusted at its address', (t) => {
  const { admission, config } = member('a', 'former');
  const { hello } = member('new', 'secret');
  t.equal(admission.judge(hello, true), 'unproven');
  Object.assign(config, { peers: [peerOf('new')] });
  t.same([admission.judge(hello, false), admission.judge(hello, true)], ['undialled', 'admitted']);
  t.end();
});

t.test('a peer with another secret is recognized by the refusal from its address', (t) => {
  const { admission } = member('a', 'secret');
  const peer = member('b', 'former');
  t.equal(admission.judge(peer.hello, false, true), 'undialled');
  admission.onUndialled('b', `rejected by key ${peer.admission.fingerprint}`);
  t.equal(admission.judge(peer.hello, false, true), 'admitted');
  t.equal(admission.judge(member('b', 'former').hello, false, true), 'undialled', 'another key');
  const shown = { ...peer.hello, proof: ` ${peer.admission.fingerprint}` };
  t.equal(admission.judge(shown, false, true), 'undialled', 'the fingerprint is no proof');
  t.end();
});

t.test('a member with TLS takes no certificate for granted at a plaintext URL', (t) => {
  const judge = (scheme: string, isDialled: boolean) => {
    const peerUrlsOf = (address: string) => [`${scheme}://${address}`];
    const { admission } = member('a', 'secret', undefined, { peerUrlsOf });
    return admission.judge(member('new', '').hello, isDialled);
  };
  t.same(
    [judge('https', true), judge('http', false), judge('http', true)],
    ['admitted', 'admitted', 'unproven'],
  );
  t.end();
});

t.test('a new member that got a ticket admits no stranger, whatever a peer says', async (t) => {
  const cluster = new SimReplicas('ticket', 1);
  const { simulator } = cluster;
  // Real hashing runs on another thread, outside of virtual time.
  const isPassword = (password: string, hash: string) => Promise.resolve(password === hash);
  cluster.credentials = Object.assign(realCredentials(), { isPassword });
  await cluster.startAll();
  const { replica, address } = await cluster.leader();
  for (const change of [
    { kind: 'userAdd', user: 'root', passwordHash: 'x' },
    { kind: 'userGrantRole', user: 'root', role: 'root' },
    { kind: 'enable', tokenSecret: 'secret' },
  ] as const) {
    await simulator.runUntilSettled(replica!.kv.changeAuth(change));
  }
  const { admission, config, options } = member('00000000000000ee', '');
  const process = simulator.process('new');
  const joinLogin = { user: 'root', password: 'x' };
  Object.assign(config, { clusterId: '00000000000000c1', isJoining: true, joinLogin });
  Object.assign(options, { network: cluster.network.of(process), clock: process.clock });
  const stranger = member('new', '').hello;
  t.equal(admission.judge(stranger, false), 'unproven', 'before it has met a peer');
  admission.onAccepted(member('b', '').hello);
  t.equal(admission.judge(stranger, false), 'admitted', 'a peer has demanded no ticket');
  admission.onUnproven(address);
  await simulator.runUntil('has a ticket', () => !admission.proof().startsWith(' '));
  t.equal(admission.judge(stranger, false), 'unproven');
});
