import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { attemptProbe } from './probe-attempt';

t.test('a stall of the server does not use up the timeout of a probe', async (t) => {
  const clock = new ManualClock();
  const outcome = attemptProbe(
    { tcpSocket: { port: 80 } },
    {
      container: { name: 'app' },
      podIp: '198.18.0.1',
      userAgent: '',
      connect: () => new Promise(() => undefined),
      clock,
      signal: new AbortController().signal,
    },
  );
  clock.stall(5_000);
  clock.advance(900);
  t.equal(await Promise.race([outcome, setImmediate('waiting')]), 'waiting');
  clock.advance(100);
  t.equal(await outcome, 'no answer within 1s');
});
