/** Which hellos a program's own admission is asked about. */
import t from 'tap';
import { reportDial } from './dial-outcome';
import { checkHello, CLOSE_CODES, helloTo, type KnownPeer, type OwnSide } from './hello';

function sideOf(memberId: string, admission?: OwnSide['admission']) {
  const identity = { clusterId: 'c', memberId, logId: `log of ${memberId}`, incarnation: 1 };
  return { identity, admission, storeSchema: 1, isMutuallyAuthenticated: false } as OwnSide;
}

t.test('an admission without onUndialled judges only first contacts', (t) => {
  const strict = {
    proof: () => '',
    judge: () => 'unproven' as const,
    onAccepted: () => undefined,
    onUnproven: () => false,
  };
  const hello = helloTo('a', sideOf('b'));
  const isAdmitted = (admission: OwnSide['admission'], logId: string | undefined) => {
    const peer = { id: 'b', logId, incarnation: 1 } as KnownPeer;
    return checkHello(hello, peer, sideOf('a', admission), []) === undefined;
  };
  t.notOk(isAdmitted(strict, undefined));
  t.ok(isAdmitted(strict, 'log of b'));
  t.notOk(isAdmitted({ ...strict, onUndialled: () => undefined }, 'log of b'));
  t.end();
});

t.test('only a peer whose hello was accepted can report another history (R66, R72)', (t) => {
  const reporters: string[] = [];
  const histories = { onClosedByPeer: (id: string) => void reporters.push(id) };
  const own = { ...sideOf('a'), histories } as unknown as OwnSide;
  const dial = { code: CLOSE_CODES.otherHistory, message: '', dialledAt: '', address: '' };
  reportDial(own, { ...dial, peerId: 'wiped', isClosedHere: false, wasReceiving: false });
  reportDial(own, { ...dial, peerId: 'accepted', isClosedHere: false, wasReceiving: true });
  t.same(reporters, ['accepted']);
  t.end();
});
