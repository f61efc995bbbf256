/** A short sweep with a fixed seed against the real server, and tests of the comparison itself. */
import t from 'tap';
import { featureGatesOf } from '../../../apiserver/features';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { loadSamples } from './cases/samples';
import { reachableSuites, servedSuites, sweep } from './cases/sweep';
import { compare } from './compare';
import { normalise } from './normalise';
import { RecordedReference } from './recorded-reference';
import { describeGroups } from './report';
import { isUnexplained, runSuites } from './run';
import { SCENARIOS } from './scenarios';
import { servedApi } from './served-api';
import { startKeelson } from './servers/keelson';
import { findReference, REFERENCE_VERSIONS } from './servers/reference';
import { generateRequests } from './wire/generator';

t.setTimeout(1_800_000);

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

for (const kubernetesVersion of isLongRun ? REFERENCE_VERSIONS : ['1.34']) {
  const binary = findReference(kubernetesVersion);
  const { skip } = binary;
  t.test(`keelson responds as kube-apiserver ${kubernetesVersion} does`, { skip }, async (t) => {
    const keelson = await startKeelson({ kubernetesVersion });
    const reference = new RecordedReference(binary);
    t.teardown(() => Promise.all([keelson.close(), reference.close()]));
    t.same(await servedApi(keelson), await servedApi(await reference.server()), 'what is served');
    const samples = await loadSamples(keelson, featureGatesOf({ kubernetesVersion }));
    const suites = isLongRun
      ? [
          ...sweep(samples, 'test', 10_000),
          ...servedSuites(reachableSuites(SCENARIOS, kubernetesVersion), samples),
        ]
      : sweep(
          samples.filter((_, i) => i % 6 === 0),
          'test',
          200,
        );
    const requests = generateRequests('test', isLongRun ? 5000 : 300);
    const results = await runSuites([...suites, ...requests], keelson, reference);
    t.same(describeGroups(results, isUnexplained), []);
    const rejected = results.filter(({ isRejected }) => isRejected).length / results.length;
    t.ok(rejected > 0.2 && rejected < 0.8, 'the cases are a mix of valid and invalid');
  });
}

const latest = findReference('1.34');
const skip = isLongRun ? latest.skip : LONG_RUN_ONLY;

t.test('the mutating policies of 1.36 are the beta ones of 1.34', { skip }, async (t) => {
  const keelson = await startKeelson({ kubernetesVersion: '1.36' });
  const reference = new RecordedReference(latest, undefined, ['MutatingAdmissionPolicy']);
  t.teardown(() => Promise.all([keelson.close(), reference.close()]));
  const samples = await loadSamples(keelson, featureGatesOf({ kubernetesVersion: '1.36' }));
  const policies = samples.filter(({ resource }) => resource.startsWith('mutatingadmission'));
  const suites = [...sweep(policies, 'test', 1000), ...SCENARIOS].filter((suite) =>
    JSON.stringify(suite).includes('/mutatingadmission'),
  );
  t.same(describeGroups(await runSuites(suites, keelson, reference), isUnexplained), []);
});
