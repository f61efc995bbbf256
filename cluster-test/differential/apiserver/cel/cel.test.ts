/** Tests of the generator and the comparison, and in a long run a fixed seed against real servers. */
import t from 'tap';
import { functionNames } from '../../../../apiserver/cel';
import { isAtLeast } from '../../../../apiserver/features';
import { isLongRun, LONG_RUN_ONLY } from '../../../../base/test-support/run-size';
import { startKeelson } from '../servers/keelson';
import { findReference, REFERENCE_VERSIONS, startReference } from '../servers/reference';
import type { Evaluation } from './batch';
import { compareExpressions, differenceOf, generate, isUnexplained } from './compare';
import { describeDifferences } from './report';

t.setTimeout(1_800_000);

const ALL = { hasMutations: true, hasListExtensions: true };

t.test('a seed fixes the expressions, which call every function', (t) => {
  t.same(generate('a', 50, ALL), generate('a', 50, ALL));
  t.notSame(generate('a', 50, ALL), generate('b', 50, ALL));
  const text = [...generate('a', 10_000, ALL).values()].flat().join('\n');
  const named = functionNames().filter((name) => /^[.\w]+$/.test(name));
  t.same(
    named.filter((name) => !text.includes(`${name}(`)),
    [],
  );
  t.end();
});

t.test('a function is left out only for the patch release in which it is broken', (t) => {
  const calls = (version: string): boolean =>
    [...generate('test', 2000, { ...ALL, version }).values()].join().includes('containsCIDR');
  t.same([calls('1.32.3'), calls('1.32.5')], [false, true]);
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

t.test('a conversion error is allowed only where cel-go can hide it', (t) => {
  const ours = {
    CREATE: { kind: 'error', text: 'unsupported conversion to ref.Val: ip' },
  } as const;
  const theirs = { CREATE: { kind: 'value', text: 'true' } } as const;
  for (const [expression, fails] of [
    ["(true ? optional.of(ip('::1')) : optional.none()).hasValue()", false],
    ["[optional.of(ip('::1'))].all(x, x.hasValue())", false],
    ['self.?address.optMap(x, ip(x)).hasValue()', false],
    ["optional.of(ip('::1')).hasValue()", true],
    ["(true ? ip('::1') : ip('::2')).isLoopback()", true],
  ] as const) {
    const difference = differenceOf({ site: 'rule', expression }, ours, theirs);
    t.equal(isUnexplained(difference), fails, expression);
  }
  t.end();
});

t.test('an unreadable item is allowed only after + has appended to a field', (t) => {
  const ours = { CREATE: { kind: 'value', text: '1s' } } as const;
  const text = 'invalid data, expected string, got time.Duration';
  for (const [expression, fails] of [
    ["(self.waits + [duration('1s')])[2]", false],
    ['self.waits[0]', true],
  ] as const) {
    const theirs = { CREATE: { kind: 'error', text } } as const;
    const difference = differenceOf({ site: 'rule', expression }, ours, theirs);
    t.equal(isUnexplained(difference), fails, expression);
  }
  t.end();
});

/** keelson serves mutating policies only from 1.36, where they are the beta ones of 1.34. */
const PAIRS = [
  ...REFERENCE_VERSIONS.map((each) => [each, each] as const),
  ['1.36', '1.34'] as const,
];

for (const [kubernetesVersion, real] of PAIRS) {
  const { command, version, skip } = isLongRun
    ? findReference(real)
    : { command: '', version: '', skip: LONG_RUN_ONLY };
  t.test(
    `expressions in ${kubernetesVersion} fare as in kube-apiserver ${real}`,
    { skip },
    async (t) => {
      const isBeta = kubernetesVersion !== real;
      const keelson = await startKeelson({ kubernetesVersion });
      t.teardown(() => keelson.close());
      const reference = await startReference(isBeta ? ['MutatingAdmissionPolicy'] : [], command);
      t.teardown(() => reference.close());
      const expressions = generate('test', 2000, {
        hasMutations: isAtLeast(kubernetesVersion, '1.36'),
        hasListExtensions: !isBeta,
        version,
      });
      const results = await compareExpressions(expressions, keelson, reference);
      t.same(describeDifferences(results), []);
      const rejected =
        results.filter(({ outcomes }) => 'write' in outcomes).length / results.length;
      t.ok(rejected > 0.1 && rejected < 0.5, 'the expressions are a mix of valid and invalid');
    },
  );
}
