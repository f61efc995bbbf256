import t from 'tap';
import { objectsAt } from '../../machinery/fields';
import type { AdmissionAttributes } from '../plugin';
import { candidateLookup } from './candidates';

t.test('a write meets only the items that name its groups, once each and in order', (t) => {
  const all = [['b'], ['*'], ['c'], ['a', 'b', 'a'], undefined, ['']].map((apiGroups) => ({
    metadata: {},
    rules: apiGroups === undefined ? [] : [{ apiGroups }],
  }));
  let reads = 0;
  const lookUp = candidateLookup(
    (items) => items,
    (item) => (reads++, objectsAt(item, 'rules')),
  );
  const positions = (group: string, ...others: string[]): number[] => {
    const equivalents = others.map((each) => ({ resource: { group: each } }));
    const write = { resource: { group }, versions: { equivalents } };
    return lookUp(all, write as unknown as AdmissionAttributes).map(([position]) => position);
  };
  t.same(positions(''), [1, 4, 5]);
  t.same(positions('a'), [1, 3, 4]);
  t.same(positions('a', 'b'), [0, 1, 3, 4], 'an equivalent resource may have another group');
  t.equal(reads, all.length);
  t.end();
});
