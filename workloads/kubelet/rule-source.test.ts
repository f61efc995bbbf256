import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import type { Pod } from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import type { PodRules } from '../rules';
import { RuleSource } from './rule-source';

const container = { name: 'app', image: 'app:1' };
const pod = { metadata: { name: 'a' }, spec: { containers: [container] } } as unknown as Pod;
const actionOf = (rules: PodRules) => rules.forContainer(pod, container)?.action;

t.test('calls during a read of the rules share the next read, even after a failure', async (t) => {
  const reads: { resolve: (configMap: unknown) => void; reject: (error: Error) => void }[] = [];
  const get = () => new Promise((resolve, reject) => reads.push({ resolve, reject }));
  const context = { hasFaults: true, client: { get }, lister: () => undefined };
  const source = new RuleSource(context as unknown as SimulationContext);

  const first = source.current();
  await nextTurn();
  const later = [source.current(), source.current()];
  reads[0]!.reject(new Error('unavailable'));
  await t.rejects(first, /unavailable/);
  await nextTurn();
  reads[1]!.resolve({ metadata: { resourceVersion: '2' }, data: { 1: '{"action":"crash"}' } });
  t.same((await Promise.all(later)).map(actionOf), ['crash', 'crash']);
  t.equal(reads.length, 2);
});
