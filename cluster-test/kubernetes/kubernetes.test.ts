/** A short sweep with a fixed seed against the real server, and tests of the comparison itself. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { whyUnusable } from '../etcd/etcd-oracle';
import { loadSamples } from './cases/samples';
import { sweep } from './cases/sweep';
import { compare } from './compare';
import { normalise } from './normalise';
import { RecordedReference } from './recorded-reference';
import { describeGroups } from './report';
import { isUnexplained, runSuites } from './run';
import { SCENARIOS } from './scenarios';
import { startKeelson } from './servers/keelson';
import { referenceVersion } from './servers/reference';

t.setTimeout(900_000);

const response = (code: number, body: object, ...warnings: string[]) => ({
  code,
  warnings,
  text: JSON.stringify(body),
});
const rejection = (field: string, message: string) =>
  response(422, { details: { causes: [{ field, message }] } });

t.test('the comparison masks what servers choose, and finds everything else', (t) => {
  const cases = [
    [response(200, { ip: '10.96.0.1' }), response(200, { ip: '10.96.0.2' }), []],
    [response(200, { ip: '10.96.0.1' }), response(200, { ip: '10.96.0.77' }), ['body']],
    [response(200, { a: null }), response(200, {}), ['body']],
    [response(200, { a: [1] }), response(200, { a: [1, 2] }), ['body']],
    [response(200, {}), response(200, {}, 'deprecated'), ['warnings']],
    [response(200, {}), rejection('a', 'x'), ['code']],
    [rejection('a', 'x'), rejection('b', 'x'), ['causes', 'causes']],
    [rejection('a', 'x'), rejection('a', 'y'), ['wording']],
  ] as const;
  for (const [ours, theirs, aspects] of cases) {
    const [our, their] = normalise([ours, theirs], 'sent 10.96.0.77');
    t.same(
      compare(our!, their!).map(({ aspect }) => aspect),
      aspects,
      `${ours.text} ${theirs.text}`,
    );
  }
  t.end();
});

const version = referenceVersion();
const skip = version === undefined ? 'kube-apiserver is not on PATH' : whyUnusable('etcd');

t.test('keelson responds as kube-apiserver does', { skip: skip ?? false }, async (t) => {
  const keelson = await startKeelson({ kubernetesVersion: version });
  const reference = new RecordedReference(version!);
  t.teardown(() => Promise.all([keelson.close(), reference.close()]));
  const samples = await loadSamples(keelson);
  const chosen = isLongRun ? samples : samples.filter((_, i) => i % 6 === 0);
  const suites = sweep(chosen, 'test', isLongRun ? 10_000 : 200);
  const results = await runSuites([...suites, ...(isLongRun ? SCENARIOS : [])], keelson, reference);
  t.same(describeGroups(results, isUnexplained), []);
  const rejected = results.filter(({ isRejected }) => isRejected).length / results.length;
  t.ok(rejected > 0.2 && rejected < 0.8, 'the cases are a mix of valid and invalid');
});
