/** keelson gives the responses in `verdicts/`. No real server is needed. */
import t from 'tap';
import { applyMergePatch } from '../../apiserver/machinery/merge-patch';
import { loadSamples } from './cases/samples';
import { readVerdicts, verdictSuites } from './cases/verdicts';
import { causesOf } from './compare';
import { parseBody } from './normalise';
import { play } from './play';
import { startKeelson } from './servers/keelson';

t.test("defaults, causes and warnings are Kubernetes'", async (t) => {
  const keelson = await startKeelson();
  t.teardown(() => keelson.close());
  const suites = verdictSuites(await loadSamples(keelson));
  const written = [...readVerdicts().values()].flat();
  t.equal(suites.flatMap(({ cases }) => cases).length, written.length, 'each has its sample');
  for (const suite of suites) {
    const responses = (await play(keelson, suite)).flat();
    for (const [i, { name, create, causes = [], warning, result }] of suite.cases.entries()) {
      const { code, text, warnings } = responses[i]!;
      const body = parseBody(text);
      const success = create ? 201 : 200;
      t.strictSame(
        { code, causes: [...causesOf({ body }).keys()].sort() },
        { code: causes.length > 0 ? 422 : success, causes: [...causes].sort() },
        name,
      );
      if (warning !== undefined) t.match(warnings.join('\n'), warning, name);
      if (result !== undefined) t.same(body, applyMergePatch(body, result), name);
    }
  }
});
