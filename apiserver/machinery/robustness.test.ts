/** Random and extreme patches and selectors: each is either applied correctly or rejected. */
import fc from 'fast-check';
import t from 'tap';
import { checkFieldsSelectable, parseFieldTerms, selectableFieldsOf } from './field-selector';
import { sameJson } from './json';
import { applyJsonPatch, parseJsonPatch, type PatchResult } from './json-patch';
import { labelsSatisfy, parseLabelSelector } from './label-selector';
import type { Json } from './object';
import { isApiError } from './status';

const names = fc.constantFrom('a', 'b', '0', '__proto__', '');
const { json } = fc.letrec<{ json: Json }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom<Json>(null, 0, 'x'),
    fc.array(tie('json'), { maxLength: 3 }),
    fc.dictionary(names, tie('json'), { maxKeys: 3 }),
  ),
}));

t.test('a patch equals its operations applied one by one (RFC 6902, K52)', (t) => {
  const pointer = fc.constantFrom(
    '/a',
    '/b',
    '/a/a',
    '/a/b',
    '/b/0',
    '/b/-',
    '/b/-1',
    '/a/a/a',
    '/a/b/a',
    '/b/0/a',
    '/c',
    '/a/__proto__',
    '/a/',
    '/a/~1',
  );
  const op = fc.constantFrom('add', 'add', 'replace', 'remove', 'copy', 'copy', 'move', 'test');
  const operation = fc.record({ op, path: pointer, from: pointer, value: json });
  const start = fc.record({
    a: fc.record({ a: json, b: fc.constant({ a: {} }) }),
    b: fc.array(json, { minLength: 1, maxLength: 3 }),
  });
  let patched = 0;
  fc.assert(
    fc.property(start, fc.array(operation, { minLength: 2, maxLength: 5 }), (document, patch) => {
      const before = JSON.stringify([document, patch]);
      const apply = (value: Json, operations: readonly Json[]): PatchResult => {
        const parsed = parseJsonPatch(operations);
        if (parsed.kind === 'invalid') throw new Error(parsed.message);
        return applyJsonPatch(value, parsed.operations);
      };
      const together = apply(document, patch);
      if (JSON.stringify([document, patch]) !== before) throw new Error('An argument was changed');
      let alone: PatchResult = { kind: 'patched', value: document };
      for (const each of patch) {
        if (alone.kind === 'patched') alone = apply(structuredClone(alone.value), [each]);
      }
      if (together.kind !== 'patched' || alone.kind !== 'patched') {
        return together.kind === alone.kind;
      }
      patched++;
      return sameJson(together.value, alone.value);
    }),
    { numRuns: 2_000 },
  );
  t.ok(patched > 100, `${String(patched)} patches were applied`);
  t.end();
});

t.test('many operations on a list succeed, unless the list is huge (K52)', (t) => {
  const list = (length: number): Json => ({ a: Array.from({ length }, () => 0) });
  for (const patch of [{ op: 'remove' }, { op: 'add' }, { op: 'move', from: '/a/1' }]) {
    const parsed = parseJsonPatch(
      Array.from({ length: 5_000 }, () => ({ ...patch, path: '/a/0' })),
    );
    if (parsed.kind === 'invalid') throw new Error(parsed.message);
    t.match(applyJsonPatch(list(5_000), parsed.operations), { kind: 'patched' });
    // Without the limit, shifting the items each time would take over a minute.
    t.match(applyJsonPatch(list(5_000_000), parsed.operations), { message: /list is too long/ });
  }
  for (const [op, path] of [
    ['add', '/a/-'],
    ['replace', '/a/1'],
  ]) {
    const parsed = parseJsonPatch(Array.from({ length: 5_000 }, () => ({ op, path, value: 1 })));
    if (parsed.kind === 'invalid') throw new Error(parsed.message);
    t.match(applyJsonPatch(list(100_000), parsed.operations), { kind: 'patched' }, 'nothing moves');
  }
  t.end();
});

t.test('every selector selects or is rejected with a 400 (K24)', (t) => {
  const words = ['a', 'b/c', '1', 'metadata.name', 'in', 'notin', '(', ')', ',', '!', '=', '=='];
  const part = fc.constantFrom(...words, '!=', '>', '<', ' ', '\\', '\\,', 'metadata.name=a');
  const text = fc.array(fc.oneof({ weight: 20, arbitrary: part }, fc.string()), { maxLength: 7 });
  const fields = selectableFieldsOf({ isNamespaced: true });
  const used = { label: 0, field: 0 };
  const attempt = (kind: keyof typeof used, select: () => number): void => {
    try {
      if (select() > 0) used[kind]++;
    } catch (error) {
      if (!isApiError(error, 'BadRequest')) throw error;
    }
  };
  fc.assert(
    fc.property(text, (parts) => {
      const selector = parts.join('');
      attempt('label', () => {
        const requirements = parseLabelSelector(selector);
        for (const each of requirements) labelsSatisfy({ a: '1' }, each);
        return requirements.length;
      });
      attempt('field', () => {
        const terms = parseFieldTerms(selector);
        checkFieldsSelectable(terms, fields);
        return terms.length;
      });
    }),
    { numRuns: 5_000 },
  );
  t.ok(used.label > 100 && used.field > 20, `selectors that were used: ${JSON.stringify(used)}`);
  t.end();
});
