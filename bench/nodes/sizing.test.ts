import t from 'tap';
import { describeSize, sizeFor } from './sizing';

t.test('the Nodes renew at the given share of the capacity', (t) => {
  const budget = { capacity: 1_000, share: 0.2 };
  t.strictSame(sizeFor(budget), { nodes: 2_000, pods: 6_000 });
  t.equal(sizeFor({ capacity: 1_234, share: 0.2 }).nodes, 2_500, 'two digits');
  t.equal(sizeFor({ capacity: 1.3, share: 0.2 }).nodes, 3, 'whole Nodes');
  t.end();
});

t.test('a machine that sustains nothing gets no size', (t) => {
  t.throws(() => sizeFor({ capacity: 0, share: 0.2 }), /less than one Node/);
  t.throws(() => sizeFor({ capacity: NaN, share: 0.2 }), /less than one Node/);
  t.end();
});

t.test('a measured size names its capacity', (t) => {
  const size = { nodes: 700, pods: 2_100 };
  t.equal(describeSize(size), '700 Nodes, 2,100 Pods');
  t.equal(
    describeSize(size, { capacity: 1_000.4, share: 0.07 }),
    '700 Nodes, 2,100 Pods (7 % of a capacity of 1,000 renewals/s)',
  );
  t.end();
});
