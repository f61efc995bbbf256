/** Arbitrary strategic merge patches: each is applied or rejected (K53). */
import fc from 'fast-check';
import t from 'tap';
import { readApiFile } from '../../base/node';
import type { Json, JsonObject } from '../machinery/object';
import { loadBuiltinTypes } from './builtin-types';
import { applyStrategicMergePatch } from './strategic-merge-patch';

const types = loadBuiltinTypes({
  resources: JSON.parse(readApiFile('resources.json')) as unknown,
  schemas: () => JSON.parse(readApiFile('schemas.json')) as unknown,
  messages: () => ({ messages: {} }),
});
const pod = { group: '', version: 'v1', kind: 'Pod' };

const scalar = fc.constantFrom<Json>('a', 'b', 1, null);
/** Lists that are merged by key, as a set and not at all, and a map. */
const fields = ['containers', 'ports', 'env', 'name', 'finalizers', 'tolerations', 'nodeSelector'];
const directives = [
  ...['$patch', '$retainKeys', '$setElementOrder/containers', '$setElementOrder/finalizers'],
  ...['$deleteFromPrimitiveList/finalizers', '$deleteFromPrimitiveList/containers', '$other'],
];

function valueOf(names: readonly string[], words: fc.Arbitrary<Json>): fc.Arbitrary<JsonObject> {
  const name = fc.constantFrom(...names);
  const { map } = fc.letrec<{ map: JsonObject; value: Json }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      words,
      tie('map'),
      fc.array(
        tie('map').map((each) => ({ name: 'a', ...each })),
        { maxLength: 3 },
      ),
      fc.array(words, { maxLength: 3 }),
    ),
    map: fc.dictionary(name, tie('value'), { maxKeys: 3 }),
  }));
  return map;
}

t.test('every strategic merge patch is applied or rejected, and changes no argument (K53)', (t) => {
  const document = valueOf(fields, scalar);
  const words = fc.oneof(scalar, fc.constantFrom('replace', 'delete', 'merge'));
  const patch = valueOf([...fields, ...fields, ...directives], words);
  let patched = 0;
  fc.assert(
    fc.property(document, patch, (spec, change) => {
      const [before, asked] = [
        { metadata: spec, spec },
        { metadata: change, spec: change },
      ];
      const sent = JSON.stringify([before, asked]);
      const result = applyStrategicMergePatch(types, pod, before, asked);
      if (JSON.stringify([before, asked]) !== sent) throw new Error('An argument was changed');
      if (result.kind === 'patched' && JSON.stringify(result.object) !== JSON.stringify(before)) {
        patched++;
      }
    }),
    { numRuns: 3_000 },
  );
  t.ok(patched > 200, `${String(patched)} patches changed something`);
  t.end();
});
