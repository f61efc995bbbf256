/** Which Events become which findings. */
import t from 'tap';
import type { ObservedWrite } from '../../storage';
import { noteDifference } from './differences';
import { SKIP_CHECK } from '../finding-contract';
import { FindingList } from './finding-list';

function findingsOf(message: string, kind = 'Pod', more = {}) {
  const involvedObject = { kind, namespace: 'ns', name: 'a' };
  const object = { reason: 'ProcessLimitation', message, involvedObject, ...more };
  const list = new FindingList();
  noteDifference({ current: { object } } as unknown as ObservedWrite, list, 0);
  return list.page().items.map((each) => `${each.kind} ${each.resource}`);
}

t.test('a skipped check is a false pass, and each finding names its resource', (t) => {
  t.same(findingsOf('A hook is not run', 'Pod', { action: SKIP_CHECK }), ['false-pass pods']);
  t.same(findingsOf('In a cluster, this counts as passed'), ['limitation pods']);
  t.same(findingsOf('The Corefile has no effect', 'ConfigMap'), ['limitation configmaps']);
  t.same(findingsOf('Not as in a cluster: a (b); c (d)'), ['limitation pods', 'limitation pods']);
  t.same(findingsOf('Started container', 'Pod', { reason: 'Started' }), []);
  t.end();
});
