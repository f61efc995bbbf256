/** keelson gives the responses in `verdicts/`, in each version. No real server is needed. */
import t, { type Test } from 'tap';
import {
  featureGatesOf,
  isAtLeast,
  KUBERNETES_VERSIONS,
  LATEST_KUBERNETES_VERSION,
  type KubernetesVersion,
} from '../../../apiserver/features';
import { objectsAt, textAt } from '../../../apiserver/machinery/fields';
import { applyMergePatch } from '../../../apiserver/machinery/merge-patch';
import { isolated } from './cases/case';
import { VERSIONED_STEPS } from './cases/requests';
import { loadSamples } from './cases/samples';
import { expectationIn, readVerdicts, verdictSuites, type VerdictSuite } from './cases/verdicts';
import { causesOf } from './compare';
import { parseBody } from './normalise';
import { play } from './play';
import { startKeelson } from './servers/keelson';
import type { Server } from './servers/server';

async function check(
  t: Test,
  keelson: Server,
  suite: VerdictSuite,
  version: KubernetesVersion,
): Promise<void> {
  const responses = (await play(keelson, suite)).flat();
  for (const [i, { name, ...verdict }] of suite.cases.entries()) {
    const { causes = [], warning, noWarning, result } = expectationIn(verdict, version);
    const { code, text, warnings } = responses[i]!;
    const body = parseBody(text);
    const warned = warnings.join('\n').replaceAll('\\"', '"');
    const success = verdict.create ? 201 : 200;
    t.strictSame(
      { code, causes: [...causesOf({ body }).keys()].sort() },
      { code: causes.length > 0 ? 422 : success, causes: [...causes].sort() },
      name,
    );
    if (warning !== undefined) t.match(warned, warning, name);
    if (noWarning !== undefined) t.notMatch(warned, noWarning, name);
    if (result !== undefined) t.same(body, applyMergePatch(body, result), name);
  }
}

/** The outcomes of `VERSIONED_STEPS`: status codes, then the columns of ServiceAccounts. */
const OUTCOMES: Readonly<Record<KubernetesVersion, string>> = {
  '1.32': '200 201 500 Name,Secrets,Age',
  '1.33': '422 201 400 Name,Secrets,Age',
  '1.34': '200 409 400 Name,Secrets,Age',
  '1.35': '200 409 400 Name,Age',
  '1.36': '200 409 400 Name,Age',
  '1.37': '200 409 400 Name,Age',
  '1.38': '200 409 400 Name,Age',
};

for (const kubernetesVersion of KUBERNETES_VERSIONS) {
  t.test(`defaults, causes and warnings are those of ${kubernetesVersion}`, async (t) => {
    const keelson = await startKeelson({ kubernetesVersion });
    t.teardown(() => keelson.close());
    // A verdict without `before` is that of kube-apiserver 1.36.
    const runsAll = isAtLeast(kubernetesVersion, '1.36');
    const suites = verdictSuites(await loadSamples(keelson, featureGatesOf({ kubernetesVersion })));
    if (kubernetesVersion === LATEST_KUBERNETES_VERSION) {
      const written = [...readVerdicts().values()].flat();
      t.equal(suites.flatMap(({ cases }) => cases).length, written.length, 'each has its sample');
    }
    for (const suite of suites) {
      const cases = suite.cases.filter(({ before }) => runsAll || before !== undefined);
      if (cases.length > 0) await check(t, keelson, { ...suite, cases }, kubernetesVersion);
    }
    const [watch, token, list, table] = (
      await play(keelson, isolated({ name: 'versions', steps: VERSIONED_STEPS }))
    ).flat();
    const columns = objectsAt(parseBody(table!.text), 'columnDefinitions').map((each) =>
      textAt(each, 'name'),
    );
    t.equal(
      `${watch!.code} ${token!.code} ${list!.code} ${columns.join()}`,
      OUTCOMES[kubernetesVersion],
    );
  });
}
