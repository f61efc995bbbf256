/**
 * Field ownership and server-side apply as pure functions (K54, K55): the well-known
 * structured-merge-diff cases as short scenarios, then property tests.
 */
import fc from 'fast-check';
import t from 'tap';
import { sameJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { configurationProblem } from './index';
import { isThere, Story, storyType, timeless, unordered } from './test-support/story';

t.test(
  'applied fields are owned, and applying them again changes nothing (K55, T16)',
  async (t) => {
    const story = new Story();
    const configuration = {
      a: 1,
      struct: { x: 1 },
      labels: { k: 'v' },
      items: [{ name: 'i', x: 1 }],
    };
    t.equal(await story.apply('m', configuration), undefined);
    t.same(story.fields, configuration);
    t.same(story.owned('m'), [
      {
        'f:a': {},
        'f:struct': { 'f:x': {} },
        'f:labels': { 'f:k': {} },
        'f:items': { 'k:{"name":"i"}': { '.': {}, 'f:name': {}, 'f:x': {} } },
      },
    ]);
    const before = story.object;
    await story.apply('m', configuration);
    t.same(timeless(story.object), timeless(before));
  },
);

t.test("changing another manager's field is a conflict unless forced (K55, T16)", async (t) => {
  const story = new Story();
  await story.apply('one', { a: 1, b: 1 });
  t.equal(
    await story.apply('two', { a: 2 }),
    'Apply failed with 1 conflict: conflict with "one": .a',
  );
  t.equal(
    await story.apply('two', { a: 2, b: 2 }),
    'Apply failed with 2 conflicts: conflicts with "one":\n- .a\n- .b',
  );
  t.same(story.fields, { a: 1, b: 1 }, 'nothing is written');
  t.equal(await story.apply('two', { a: 2 }, { isForced: true }), undefined);
  t.same(story.owned('one'), [{ 'f:b': {} }]);
  t.match(
    await story.apply('one', { a: 1, b: 1 }),
    /"two": \.a/,
    'now the other one has a conflict',
  );
});

t.test('equal values are shared, and stay until the last owner drops them (K55)', async (t) => {
  const story = new Story();
  await story.apply('one', { a: 1, struct: { x: 1 }, set: ['p', 'q'] });
  t.equal(await story.apply('two', { a: 1, struct: { x: 1 }, set: ['q'] }), undefined);
  await story.apply('one', { b: 1 });
  t.same(story.fields, { a: 1, struct: { x: 1 }, set: ['q'], b: 1 });
  await story.apply('two', {});
  t.same(story.fields, { b: 1 });
  t.same(story.owned('two'), []);
});

t.test('an update takes ownership of the fields it changes, and only those (K54)', async (t) => {
  const story = new Story();
  await story.apply('applier', { a: 1, struct: { x: 1 } });
  await story.update('writer', { a: 2, struct: { x: 1, y: 1 } });
  t.same(story.owned('applier'), [{ 'f:struct': { 'f:x': {} } }]);
  t.same(story.owned('writer'), [{ 'f:a': {}, 'f:struct': { 'f:y': {} } }]);
  t.equal(
    await story.apply('applier', { a: 1, struct: { x: 1 } }),
    'Apply failed with 1 conflict: conflict with "writer" using v1: .a',
  );
  await story.apply('applier', { struct: { x: 1 } });
  t.same(story.fields, { a: 2, struct: { x: 1, y: 1 } }, 'what another owns stays');
  await story.update('writer', { struct: undefined });
  t.same([story.owned('applier'), story.owned('writer')], [[], [{ 'f:a': {} }]]);
});

t.test('lists: items are merged by key in the order of the configuration (K55)', async (t) => {
  const cases: readonly [live: string, configuration: string, merged: string][] = [
    ['abc', 'b', 'abc'],
    ['abc', 'cba', 'cba'],
    ['abc', 'ca', 'bca'],
    ['abc', 'ab', 'abc'],
    ['abc', 'xb', 'axbc'],
    ['abc', 'bx', 'abcx'],
    ['ab', 'xy', 'abxy'],
    ['', 'ba', 'ba'],
  ];
  const itemsOf = (names: string): Json => Array.from(names, (name) => ({ name, x: 1 }));
  for (const [live, configuration, merged] of cases) {
    const story = new Story();
    await story.update('writer', { items: itemsOf(live), set: Array.from(live) });
    await story.apply('m', { items: itemsOf(configuration), set: Array.from(configuration) });
    t.same(
      story.fields,
      { items: itemsOf(merged), set: Array.from(merged) },
      `${live}+${configuration}`,
    );
  }
});

t.test(
  'lists: a dropped item is removed whole, unless another manager owns it (K55)',
  async (t) => {
    const story = new Story();
    await story.apply('one', {
      items: [
        { name: 'p', x: 1 },
        { name: 'q', x: 1 },
      ],
    });
    await story.apply('two', { items: [{ name: 'q', y: 1 }] });
    await story.update('writer', {
      items: [
        { name: 'p', x: 1, y: 5 },
        { name: 'q', x: 1, y: 1 },
      ],
    });
    await story.apply('one', {});
    t.same(story.fields, { items: [{ name: 'q', y: 1 }] });
    t.same(story.owned('writer'), []);
  },
);

t.test('omitted list keys take their default; an atomic value is one field (K55)', async (t) => {
  const story = new Story();
  await story.update('writer', {
    ports: [{ port: 1, protocol: 'TCP', x: 1 }],
    list: [1],
    whole: { k: 'v' },
    freeWhole: { k: 'v' },
  });
  await story.apply('m', {
    ports: [
      { port: 1, x: 1 },
      { port: 1, protocol: 'UDP' },
    ],
  });
  t.same(story.fields['ports'], [
    { port: 1, protocol: 'TCP', x: 1 },
    { port: 1, protocol: 'UDP' },
  ]);
  t.match(
    await story.apply('m', { list: [1, 2], whole: { l: 'w' }, freeWhole: { l: 'w' } }),
    /using v1:\n- \.freeWhole\n- \.list\n- \.whole$/,
  );
});

t.test('a map that loses its last field becomes null, without a conflict (K55)', async (t) => {
  const story = new Story();
  await story.apply('other', { labels: {} });
  await story.apply('m', { struct: { x: 1 }, labels: { k: 'v' } });
  t.equal(await story.apply('m', { struct: {} }), undefined);
  t.strictSame(story.fields, { struct: null, labels: null });
  t.match(
    await story.apply('other', { struct: {} }),
    /conflict with "m": \.struct/,
    '{} is not null',
  );
});

t.test(
  'null leaves granular values to their owners, and conflicts with atomic ones (K55)',
  async (t) => {
    const story = new Story();
    const parts = { labels: { k: 'v' }, struct: { x: 1 }, set: ['p'], items: [{ name: 'i' }] };
    const whole = { a: 1, list: [1], whole: { k: 'v' } };
    await story.update('writer', { ...parts, ...whole });
    const nulls = { labels: null, struct: null, set: null, items: null };
    t.equal(await story.apply('m', nulls), undefined);
    t.match(
      await story.apply('m', { a: null, list: null, whole: null }),
      /3 conflicts.* using v1:\n- \.a\n- \.list\n- \.whole$/,
    );
    t.same(story.fields, { ...parts, ...whole });
    t.equal(await story.apply('m', { a: null }, { isForced: true }), undefined);
    t.equal(story.fields['a'], null);
  },
);

t.test('undeclared fields are merged if they are objects', async (t) => {
  const story = new Story();
  await story.apply('one', { free: { deep: { p: 1 }, list: [1] } });
  t.equal(await story.apply('two', { free: { deep: { q: [2] } } }), undefined);
  t.match(await story.apply('two', { free: { list: [2] } }), /"one": \.free\.list/);
  t.same(story.fields, { free: { deep: { p: 1, q: [2] }, list: [1] } });
});

t.test("a configuration is validated as sent, with Kubernetes' messages", (t) => {
  const cases: readonly [JsonObject, string | undefined][] = [
    [
      { kind: 'X', apiVersion: 'v1', metadata: { labels: { a: 'b' } }, free: { z: [1] } },
      undefined,
    ],
    [{ a: null }, undefined],
    [{ zz: 1 }, '.zz: field not declared in schema'],
    [{ a: 'x' }, '.a: expected numeric (int or float), got string'],
    [{ labels: { k: 1 } }, '.labels.k: expected string, got &value.valueUnstructured{Value:1}'],
    [{ struct: [1] }, '.struct: expected map, got &{[1]}'],
    [{ list: { b: 1, a: true } }, '.list: expected list, got &{map[a:true b:1]}'],
    [{ set: ['p', 'p'] }, '.set: duplicate entries for key [="p"]'],
    [
      { items: [{ x: 1 }] },
      '.items: element 0: associative list with keys has an element that omits all key fields ' +
        `["name"] (and doesn't have default values for any key fields)`,
    ],
    [
      { zz: 1, struct: { y: 'x' } },
      'errors:\n  .zz: field not declared in schema\n' +
        '  .struct.y: expected numeric (int or float), got string',
    ],
  ];
  for (const [configuration, problem] of cases) {
    t.equal(configurationProblem(storyType, configuration), problem, JSON.stringify(configuration));
  }
  t.end();
});

t.test('each entry names its fields in its own version (K55)', async (t) => {
  const story = new Story();
  await story.apply('two', { first: 1 }, { version: 'v2' });
  t.same(story.fields, { a: 1 });
  t.match(await story.apply('one', { a: 2 }), /"two": \.first/);
  await story.apply('one', { a: 1, b: 1 });
  await story.apply('two', {}, { version: 'v2' });
  t.same(story.fields, { a: 1, b: 1 }, 'the other version still owns it');
  await story.apply('one', {});
  t.same(story.fields, {});
});

t.test('entries: subresources, before-first-apply, and merging of the oldest (K54)', async (t) => {
  const story = new Story();
  await story.update('writer', { a: 1, status: { x: 1 } });
  t.same(story.owned('writer'), [{ 'f:a': {} }], 'what the write cannot change is not owned');
  await story.update('writer', { b: 1 }, { subresource: 'scale' });
  t.match(await story.apply('m', { b: 2 }), /"writer" with subresource "scale" using v1: \.b/);
  await story.update('writer', { metadata: { managedFields: [] } });
  t.same(story.entries, [], 'an empty list forgets all owners');
  await story.update('writer', { a: 3 });
  t.same(story.entries, [], 'no managed fields before the first apply');
  t.match(await story.apply('m', { a: 4 }), /"before-first-apply" using v1: \.a/);
  await story.apply('m', { a: 3 });
  for (let i = 0; i < 12; i++)
    await story.update(`w${String(i)}`, { labels: { [`k${String(i)}`]: 'v' } });
  const updates = story.entries.filter(({ operation }) => operation === 'Update');
  t.equal(updates.length, 3, 'each write took the label of the one before');
  for (let i = 0; i < 12; i++) {
    const labels = { ...(story.fields['labels'] as JsonObject), [`n${String(i)}`]: 'v' };
    await story.update(`w${String(i)}`, { labels });
  }
  t.equal(story.entries.filter(({ operation }) => operation === 'Update').length, 10);
  t.match(story.owned('ancient-changes'), [{ 'f:labels': { 'f:n0': Object, 'f:n1': Object } }]);
});

t.test('a client may rewrite managedFields, and invalid entries are ignored (K54)', async (t) => {
  const story = new Story();
  await story.update('writer', { a: 1 });
  const [entry = {}] = story.entries;
  for (const managedFields of [
    [{ ...entry, operation: 'X' }],
    [{ ...entry, fieldsV1: { x: {} } }],
  ]) {
    await story.update('writer', { metadata: { managedFields } });
    t.same(story.entries, [entry]);
  }
  const moved = { ...entry, manager: 'kubectl', operation: 'Apply' };
  await story.update('kubectl', { metadata: { managedFields: [moved] } });
  t.same(story.entries, [moved]);
  story.object = { ...story.object, metadata: { managedFields: [{ manager: 'broken' }] } };
  await t.rejects(story.apply('m', { a: 1 }), /failed to decode managed fields: operation must be/);
  await story.update('writer', { a: 2 });
  t.same(story.entries, [], 'a plain write forgets a list that cannot be read');
});

t.test('kubectl does not conflict with its own client-side apply (K55)', async (t) => {
  const annotation = 'kubectl.kubernetes.io/last-applied-configuration';
  const story = new Story();
  const last = JSON.stringify({ apiVersion: 'v1', a: 1, b: 1 });
  const metadata = { annotations: { [annotation]: last } };
  await story.update('kubectl-client-side-apply', { a: 1, b: 1, metadata });
  t.match(await story.apply('m', { a: 2 }), /client-side-apply/, 'others have');
  t.equal(await story.apply('kubectl', { apiVersion: 'v1', a: 2 }), undefined);
  t.same(story.object.metadata.annotations, { [annotation]: '{"a":2,"apiVersion":"v1"}\n' });
  await story.update('other', { b: 7 });
  t.match(
    await story.apply('kubectl', { a: 2, b: 1 }),
    /1 conflict: conflict with "other" using v1: \.b/,
  );
});

/** Each field has one possible value, so managers never conflict. Each applies a subset. */
const intent = fc.record(
  {
    a: fc.constant(1),
    b: fc.constant(2),
    struct: fc.record({ x: fc.constant(1), y: fc.constant(2) }, { requiredKeys: ['x'] }),
    labels: fc.record({ k: fc.constant('v'), l: fc.constant('w') }, { requiredKeys: ['l'] }),
    whole: fc.constant({ k: 'v' }),
    list: fc.constant([1, 2]),
    set: fc.subarray(['p', 'q', 'r'], { minLength: 1 }),
    items: fc
      .uniqueArray(fc.constantFrom('i', 'j', 'k'), { minLength: 1 })
      .map((names) => names.map((name) => ({ name, x: 1 }))),
  },
  { requiredKeys: [] },
);

t.test('conflict-free configurations give the same object in any order (K55)', async () => {
  const both = fc
    .array(intent, { minLength: 2, maxLength: 4 })
    .chain((all) =>
      fc.tuple(fc.constant(all), fc.shuffledSubarray([...all.keys()], { minLength: all.length })),
    );
  await fc.assert(
    fc.property(both, async ([intents, order]) => {
      const one = new Story();
      const other = new Story();
      for (const [story, indexes] of [
        [one, intents.keys()],
        [other, order],
      ] as const) {
        for (const i of indexes) {
          const conflict = await story.apply(`m${String(i)}`, intents[i] ?? {});
          if (conflict !== undefined) return false;
        }
      }
      return sameJson(unordered(one.fields), unordered(other.fields));
    }),
  );
});

t.test('managers own only existing fields, and apply is idempotent (K54, K55)', async () => {
  const step = fc.record({
    manager: fc.constantFrom('m', 'n', 'o'),
    isApply: fc.boolean(),
    fields: fc.record(
      {
        a: fc.nat(2),
        b: fc.nat(2),
        list: fc.constant([1]),
        struct: fc.record({ x: fc.nat(1), y: fc.nat(1) }, { requiredKeys: ['x'] }),
        set: fc.subarray(['p', 'q', 'r'], { minLength: 1 }),
        items: fc.uniqueArray(
          fc.record({ name: fc.constantFrom('i', 'j'), x: fc.nat(1) }, { requiredKeys: ['name'] }),
          { minLength: 1, selector: ({ name }) => name },
        ),
      },
      { requiredKeys: [] },
    ),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), async (steps) => {
      const story = new Story();
      for (const { manager, isApply, fields } of steps) {
        if (isApply) {
          await story.apply(manager, fields, { isForced: true });
          const before = story.object;
          await story.apply(manager, fields);
          if (!sameJson(timeless(before), timeless(story.object))) return false;
        } else {
          const gone: JsonObject = { a: undefined, b: undefined, struct: undefined };
          const others: JsonObject = { list: undefined, set: undefined, items: undefined };
          await story.update(manager, { ...gone, ...others, ...fields });
        }
        for (const { fieldsV1 } of story.entries) {
          if (!isThere(story.object, fieldsV1 as JsonObject)) return false;
        }
      }
      return true;
    }),
  );
});
