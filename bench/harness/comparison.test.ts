import t from 'tap';
import { compareRates, formatComparison } from './comparison';

t.test('a ratio above 1 favours keelson, for rates, times and CPU alike', (t) => {
  const peer = { requests: 2_000, seconds: 1, cpuSeconds: 1 };
  const faster = { requests: 6_000, seconds: 2, cpuSeconds: 1 };
  const slower = { requests: 1_000, seconds: 1, cpuSeconds: 2 };
  t.equal(
    formatComparison(compareRates('put', [peer, faster, slower])),
    '| put | 2,000/s | 3,000/s | 1.50 | 3.0 | 1,000/s | 0.50 | 0.25 |',
  );
  const results = [{ value: 3_000 }, { value: 6.25 }];
  t.equal(
    formatComparison({ title: 'start', unit: ' ms', better: 'lower', results }),
    '| start | 3,000 ms | 6.3 ms | 480 |  |',
  );
  t.end();
});
