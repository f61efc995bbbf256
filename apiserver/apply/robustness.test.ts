/** Tests with hand-written or corrupted managedFields (K54). */
import fc from 'fast-check';
import t from 'tap';
import { sameJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { operandOf } from './field-set';
import { Story } from './test-support/story';

const name = fc.constantFrom(
  'f:a',
  'f:struct',
  'f:x',
  'f:items',
  'f:set',
  'f:list',
  'f:labels',
  'f:gone',
  'f:__proto__',
  'k:{"name":"i"}',
  'k:{}',
  'k:{"name":{}}',
  'v:"p"',
  'v:[1]',
  'i:0',
  'i:-1',
  '.',
  'z:later',
);
const { fields } = fc.letrec<{ fields: JsonObject }>((tie) => ({
  fields: fc.oneof(
    { maxDepth: 4 },
    fc.constant({}),
    fc.dictionary(name, tie('fields'), { maxKeys: 3 }),
  ),
}));
const mostly = (usual: fc.Arbitrary<Json>): fc.Arbitrary<Json> =>
  fc.oneof(
    { weight: 30, arbitrary: usual },
    { weight: 1, arbitrary: fc.constantFrom<Json>(null, 1, '', 'k:{', [], { 'k:{': {} }) },
  );
const entry = fc.record({
  manager: mostly(fc.constantFrom('m', 'n', 'kubectl')),
  operation: mostly(fc.constantFrom('Apply', 'Update')),
  apiVersion: mostly(fc.constantFrom('v1', 'v2', 'v3')),
  fieldsType: mostly(fc.constant('FieldsV1')),
  fieldsV1: mostly(fields),
  time: mostly(fc.constant('2026-01-01T00:00:00Z')),
});

t.test('writes succeed and lose no data, whatever managedFields contains (K54)', async (t) => {
  const live = { a: 1, struct: { x: 1 }, set: ['p'], items: [{ name: 'i', x: 1 }], list: [1] };
  let read = 0;
  await fc.assert(
    fc.property(mostly(fc.array(entry, { maxLength: 3 })), async (managedFields) => {
      const story = new Story();
      const damaged = { ...live, metadata: { managedFields } };
      story.object = damaged;
      try {
        await story.apply('new', { b: 2, struct: { y: 2 } }, { isForced: true });
        read++;
        const wanted = { ...live, b: 2, struct: { x: 1, y: 2 } };
        if (!sameJson(story.fields, wanted)) throw new Error('An apply must add what it says');
      } catch (error) {
        if (!isApiError(error) || !error.message.startsWith('failed to decode')) throw error;
      }
      story.object = damaged;
      await story.update('writer', { b: 2 });
      if (!sameJson(story.fields, { ...live, b: 2 })) throw new Error('A write must be as sent');
      // An apply may remove the fields that the entries attribute to it, and no others.
      await story.apply('m', {}, { isForced: true });
      return story.fields['b'] === 2;
    }),
    { numRuns: 3_000 },
  );
  t.ok(read > 500, `${String(read)} lists were read`);
});

t.test('many managers are compared with a change without listing its fields for each', (t) => {
  let listings = 0;
  const ownKeys = (target: JsonObject): string[] => {
    listings++;
    return Object.keys(target);
  };
  const changed = operandOf({ 'f:data': new Proxy({ 'f:a': {}, 'f:b': {} }, { ownKeys }) });
  for (let manager = 0; manager < 10; manager++) {
    const fields = { 'f:data': { '.': {}, 'f:a': {}, 'f:c': {} } };
    t.strictSame(changed.takenFrom(fields), { 'f:data': { '.': {}, 'f:c': {} } });
    t.strictSame(changed.sharedWith(fields), { 'f:data': { 'f:a': {} } });
  }
  t.equal(listings, 1);
  t.end();
});
