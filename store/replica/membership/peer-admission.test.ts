/** Whose first contact is admitted. `runtime/replica/joining.test.ts` has real members. */
import t from 'tap';
import { RealClock, realCredentials } from '../../../base/node';
import type { Network } from '../../../base/ports/network';
import type { Hello } from '../../../raft/transport/codec';
import { EMPTY_AUTH_TABLE } from '../../auth';
import { initialMemberTable } from '../../mvcc';
import type { StateStore } from '../../state';
import { MemberKeys } from '../../wire';
import { MemberAdmission } from './peer-admission';

const peerOf = (memberId: string) => ({ memberId, name: memberId, address: `${memberId}:1` });

/** A member whose table lists the voters a and b. An empty `secret` turns authentication off. */
function member(memberId: string, secret: string) {
  const keys = new MemberKeys(realCredentials(), { memberId, incarnation: 1 }, () => ['a', 'b']);
  const table = initialMemberTable(['a', 'b'].map(peerOf));
  const state = {
    auth: () => ({ ...EMPTY_AUTH_TABLE, isEnabled: secret !== '', tokenSecret: secret }),
    members: () => table,
    applied: () => ({ index: 9, confState: { voters: ['a', 'b'] } }),
  } as unknown as StateStore;
  const config = { clusterId: 'c', ...peerOf(memberId), peers: [] };
  const options = { config, network: {} as Network, clock: new RealClock() };
  const admission = new MemberAdmission({
    options,
    state: { current: state },
    keys,
    fail: (error) => t.error(error),
  });
  const hello = { memberId, logId: `log-${memberId}`, proof: admission.proof() } as Hello;
  return { admission, keys, hello };
}

const ofOldRelease = (memberId: string) => ({ memberId, logId: `log-${memberId}` }) as Hello;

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
  t.equal(member('a', '').admission.judge(ofOldRelease('new'), false), 'admitted', 'without users');
  t.end();
});

t.test('a founder needs no proof at its own address', (t) => {
  const { admission } = member('a', 'secret');
  t.equal(admission.judge(ofOldRelease('b'), false), 'undialled');
  t.equal(admission.judge(ofOldRelease('b'), true), 'admitted');
  t.end();
});

t.test('no proof is demanded while a listed peer runs an older release', (t) => {
  const { admission } = member('a', 'secret');
  const verdict = () => admission.judge(ofOldRelease('new'), false);
  admission.onAccepted(ofOldRelease('unlisted'));
  t.equal(verdict(), 'unproven');
  admission.onAccepted(ofOldRelease('b'));
  t.equal(verdict(), 'admitted');
  admission.onAccepted(member('b', 'secret').hello);
  t.equal(verdict(), 'unproven', 'after its upgrade');
  t.equal(admission.judge(ofOldRelease('unlisted'), false), 'admitted', 'the same log as before');
  t.end();
});
