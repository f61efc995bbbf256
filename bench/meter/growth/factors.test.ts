import t from 'tap';
import { factorsOf, type Factors } from './factors';

const MIB = 1024 * 1024;

function judge(needs: number, seconds: readonly number[], mib = [100, 100, 100]): Factors {
  const at = (i: number): { cpuSeconds: number; peakBytes: number } => ({
    cpuSeconds: Number(seconds[i]),
    peakBytes: Number(mib[i]) * MIB,
  });
  return factorsOf(needs, at(0), at(1), at(2));
}

void t.test('a fixed cost does not hide growth', (t) => {
  t.same(judge(10, [4, 8, 44]), { cpu: 10, memory: 1, isGap: false });
  t.same(judge(10, [4, 8, 104]), { cpu: 25, memory: 1, isGap: true });
  t.match(judge(1, [1, 1, 1], [500, 530, 1400]), { memory: 30, isGap: true });
  t.end();
});

void t.test('cold code and garbage make no gap', (t) => {
  t.match(judge(10, [9, 2, 20]), { cpu: 19, isGap: false });
  t.match(judge(1, [1, 1, 1], [100, 101, 148]), { memory: 2, isGap: false });
  t.end();
});

void t.test('a constant job may take twice as long', (t) => {
  t.match(judge(1, [2, 2, 4]), { cpu: 2, isGap: false });
  t.match(judge(1, [2, 2, 5]), { cpu: 2.5, isGap: true });
  t.end();
});
