/** Which hellos a program's own admission is asked about. */
import t from 'tap';
import { checkHello, helloTo, type KnownPeer, type OwnSide } from './hello';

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
