/** The end of a token, whatever the wall clock says later. */
import t from 'tap';
import { Simulator } from '../../base/test-support/simulator/simulator';
import { TokenDeadlines } from './token-deadlines';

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
