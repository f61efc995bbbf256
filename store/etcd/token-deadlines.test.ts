/** The end of a token, whatever the wall clock says later. */
import t from 'tap';
import type { Credentials } from '../../base/ports/credentials';
import { Simulator } from '../../base/test-support/simulator/simulator';
import { EMPTY_AUTH_TABLE } from '../auth';
import { TokenDeadlines } from './token-deadlines';
import { Tokens, USED_TOKENS_MAX } from './tokens';

t.test('a token ends at its earliest deadline, until the same text is issued again', async (t) => {
  const simulator = new Simulator('deadlines');
  const deadlines = new TokenDeadlines(simulator.process('a').clock);
  deadlines.issued('token', 1_000);
  deadlines.issued('other', 9_000);
  t.notOk(deadlines.hasEnded('token', 5_000));
  t.ok(deadlines.hasEnded('unknown', 0));
  await simulator.runFor(2_000);
  t.ok(deadlines.hasEnded('token', 5_000), 'a clock that is set back does not revive it');
  deadlines.issued('token', 1_000);
  t.notOk(deadlines.hasEnded('token', 1_000));
});

t.test('beyond the tokens that a member remembers, the idlest is no longer extended', async (t) => {
  const simulator = new Simulator('used tokens');
  let serial = 0;
  const credentials = { sign: () => 'mac', isSigned: () => true } as unknown as Credentials;
  const keys = { sign: () => String(serial++), isSigned: () => true } as never;
  const { clock } = simulator.process('a');
  const tokens = new Tokens({ clock, credentials, keys, memberId: 'a' });
  const eve = { name: 'eve', passwordHash: 'hash', roles: [] };
  const auth = { ...EMPTY_AUTH_TABLE, users: new Map([['eve', eve]]) };
  const isValid = (token: string): boolean => tokens.identify(auth, token) !== 'invalidAuthToken';
  const busy = tokens.make(auth, 'eve');
  const idle = tokens.make(auth, 'eve');
  await simulator.runFor(200_000);
  t.ok(isValid(busy) && isValid(idle));
  await simulator.runFor(200_000);
  for (let i = 2; i < USED_TOKENS_MAX; i++) isValid(tokens.make(auth, 'eve'));
  t.ok(isValid(busy), 'at the limit');
  t.ok(isValid(tokens.make(auth, 'eve')));
  t.same([isValid(busy), isValid(idle)], [true, false]);
});
