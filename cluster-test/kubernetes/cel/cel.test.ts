/** Tests of the generator and the comparison, and in a long run a fixed seed against the real server. */
import t from 'tap';
import { functionNames } from '../../../apiserver/cel';
import { isLongRun } from '../../../base/test-support/run-size';
import { whyUnusable } from '../../etcd/etcd-oracle';
import { startKeelson } from '../servers/keelson';
import { referenceVersion, startReference } from '../servers/reference';
import type { Evaluation } from './batch';
import { compareExpressions, differenceOf, generate, isUnexplained } from './compare';
import { describeDifferences } from './report';

t.setTimeout(900_000);

t.test('a seed fixes the expressions, which call every function', (t) => {
  t.same(generate('a', 50, '1.36.0'), generate('a', 50, '1.36.0'));
  t.notSame(generate('a', 50, '1.36.0'), generate('b', 50, '1.36.0'));
  const text = [...generate('a', 5000, '1.36.0').values()].flat().join('\n');
  const named = functionNames().filter((name) => /^[.\w]+$/.test(name));
  t.same(
    named.filter((name) => !text.includes(`${name}(`)),
    [],
  );
  t.end();
});

t.test('outcomes differ by kind and value, and not by the text of an error', (t) => {
  const cases: readonly (readonly [Evaluation, Evaluation, boolean])[] = [
    [{ kind: 'value', text: '1' }, { kind: 'value', text: '2' }, true],
    [{ kind: 'value', text: 'false' }, { kind: 'error', text: 'false' }, true],
    [{ kind: 'rejected', text: 'a' }, { kind: 'tooCostly', text: 'a' }, true],
    [{ kind: 'failure', text: '500' }, { kind: 'failure', text: '500' }, true],
    [{ kind: 'error', text: 'a' }, { kind: 'error', text: 'b' }, false],
  ];
  for (const [ours, theirs, fails] of cases) {
    const difference = differenceOf(
      { site: 'rule', expression: 'x' },
      { CREATE: ours },
      { CREATE: theirs },
    );
    t.equal(isUnexplained(difference), fails, JSON.stringify([ours, theirs]));
  }
  t.end();
});

const version = referenceVersion();
const missing = version === undefined ? 'kube-apiserver is not on PATH' : whyUnusable('etcd');
const skip = isLongRun ? (missing ?? false) : 'only in a long run';

t.test(
  'generated expressions have the outcomes that they have in kube-apiserver',
  { skip },
  async (t) => {
    const keelson = await startKeelson({ kubernetesVersion: version });
    const reference = await startReference([]);
    t.teardown(() => Promise.all([keelson.close(), reference.close()]));
    const results = await compareExpressions(generate('test', 2000, version!), keelson, reference);
    t.same(describeDifferences(results), []);
    const rejected = results.filter(({ outcomes }) => 'write' in outcomes).length / results.length;
    t.ok(rejected > 0.1 && rejected < 0.4, 'the expressions are a mix of valid and invalid');
  },
);
