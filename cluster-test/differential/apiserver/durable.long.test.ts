/** The comparison with kube-apiserver, of `keelson up` with its replicated store. */
import t from 'tap';
import { featureGatesOf } from '../../../apiserver/features';
import { loadSamples } from './cases/samples';
import { reachableSuites, servedSuites, sweep } from './cases/sweep';
import { RecordedReference } from './recorded-reference';
import { describeGroups } from './report';
import { isUnexplained, runSuites } from './run';
import { SCENARIOS } from './scenarios';
import { compareSequences, describeDifferences } from './sequences';
import { startDurable } from './servers/keelson-up';
import { findReference } from './servers/reference';
import { generateRequests } from './wire/generator';

t.setTimeout(1_800_000);

const kubernetesVersion = '1.34';
const binary = findReference(kubernetesVersion);
const { skip } = binary;

const CASES = 150;
const REQUESTS = 100;
const SEQUENCES = 120;

const replay = (flag: string): string =>
  `npm run diff:kubernetes -- --against ${kubernetesVersion} --durable --seed test ${flag}`;

t.test('a durable server responds as kube-apiserver does', { skip }, async (t) => {
  const keelson = await startDurable({ kubernetesVersion });
  const reference = new RecordedReference(binary);
  t.teardown(() => Promise.all([keelson.close(), reference.close()]));
  const samples = await loadSamples(keelson, featureGatesOf({ kubernetesVersion }));
  const cases = [
    ...sweep(samples, 'test', CASES),
    ...servedSuites(reachableSuites(SCENARIOS, kubernetesVersion), samples),
  ];
  for (const [suites, flag] of [
    [cases, `--cases ${CASES}`],
    [generateRequests('test', REQUESTS), `--requests ${REQUESTS}`],
  ] as const) {
    const results = await runSuites(suites, keelson, reference);
    t.same(describeGroups(results, isUnexplained), [], replay(flag));
  }
});

t.test("sequences of writes to it get kube-apiserver's verdicts", { skip }, async (t) => {
  const options = { seed: 'test', count: SEQUENCES, kind: 'durable' } as const;
  const results = await compareSequences(binary, options);
  t.same(describeDifferences(results), [], replay(`--sequences ${SEQUENCES}`));
});
