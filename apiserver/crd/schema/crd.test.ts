/** Names, conditions, columns and versions of custom resources. */
import t from 'tap';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import {
  customPrinter,
  deprecationWarningOf,
  readDefinition,
  readNames,
  withNamesJudged,
  type ResourceNames,
} from './index';
import { parseJsonPath } from './json-path';
import { widgetDefinition } from './test-support/definitions';
import { compareVersions } from './version-order';

function conditionsOf(definition: KubernetesObject): readonly string[] {
  return objectsAt(definition, 'status', 'conditions').map(
    (each) =>
      `${textAt(each, 'type')} ${textAt(each, 'status')} ${textAt(each, 'reason')}: ` +
      textAt(each, 'message'),
  );
}

function namesOf(definition: KubernetesObject): ResourceNames {
  return readNames(objectAt(definition, 'status', 'acceptedNames'));
}

t.test('a name belongs to the first CRD in the group that was given it', (t) => {
  const first = withNamesJudged(widgetDefinition([{}]), [], '2024-01-01T00:00:00Z');
  t.same(conditionsOf(first), [
    'NamesAccepted True NoConflicts: no conflicts found',
    'Established True InitialNamesAccepted: the initial names have been accepted',
  ]);
  t.equal(withNamesJudged(first, [], '2025-01-01T00:00:00Z'), first, 'nothing to write');
  const names = { plural: 'gadgets', singular: 'widgets', kind: 'Widget', shortNames: ['g'] };
  const second = widgetDefinition([{}], { names });
  const judged = withNamesJudged(second, [namesOf(first)], '2024-01-01T00:00:00Z');
  t.same(conditionsOf(judged), [
    'NamesAccepted False KindConflict: "Widget" is already in use',
    'Established False NotAccepted: not all names are accepted',
  ]);
  t.same(objectAt(judged, 'status', 'acceptedNames'), {
    kind: '',
    plural: 'gadgets',
    shortNames: ['g'],
  });
  t.end();
});

t.test('a condition keeps its time while its status is unchanged', (t) => {
  const first = withNamesJudged(widgetDefinition([{}]), [], 'then');
  const taken = withNamesJudged(
    widgetDefinition([{}], { names: { plural: 'gadgets', kind: 'Gadget', shortNames: ['w'] } }),
    [],
    'then',
  );
  const names = { plural: 'widgets', kind: 'Widget', shortNames: ['w'] };
  const renamed = { ...first, spec: { ...objectAt(first, 'spec'), names } };
  const judged = withNamesJudged(renamed, [namesOf(taken)], 'now');
  const times = objectsAt(judged, 'status', 'conditions').map((each) => each['lastTransitionTime']);
  t.same(times, ['now', 'then'], 'it stays established');
  t.end();
});

const pod = {
  metadata: { name: 'a', creationTimestamp: '1970-01-01T00:00:00Z', annotations: { 'a.b/c': 'x' } },
  spec: {
    replicas: 2,
    big: 1.5,
    on: true,
    list: [
      { n: 1, s: 'a' },
      { n: 2, s: 'b' },
    ],
    '*': 1,
  },
  status: {
    conditions: [
      { type: 'Ready', status: 'True' },
      { type: 'Old', status: 'False' },
    ],
  },
} as const;

t.test('the paths of columns', (t) => {
  const cases: readonly (readonly [string, ...Json[]])[] = [
    ['.spec.replicas', 2],
    ['.metadata.annotations.a\\.b/c', 'x'],
    [".metadata.annotations['a\\.b/c']", 'x'],
    [".metadata.annotations['a.b/c']"],
    [".metadata['annotations.a\\.b/c']", 'x'],
    ['.status.conditions[].type', 'Ready'],
    ['.spec.replicas ', 2],
    ['.spec @.list [1] $.n', 2],
    ['.spec.replicas}{.spec.on', 2],
    ['.spec.replicas}{.spec[0]'],
    ['.spec.replicas "text"', 'text'],
    ['.spec.replicas word'],
    [".spec['replicas', 'on']", 2, true],
    ['.spec.list[?(@.s=="\\x62")].n', 2],
    ['.spec.list[?(@.s!=")")].n', 1, 2],
    ['.spec.list[?(@.s>="b")].n', 2],
    ['.spec.list[?(@.n==1.0)].n'],
    ['.spec.list[?(@.n!="1")].n'],
    ['.spec.list[?(@.n=1)].n'],
    ['.spec.list[?(@.*==1)].n'],
    [".spec.list[?(@['n','n','n']==1)].n"],
    ['.spec.list[?(@.s[0])].n', 1, 2],
    ['.spec.list[0:3].n'],
    ['.spec.list[0,2].n'],
    ['.spec.list[::2].n', 1],
    ['.spec.list[::0].n'],
    ['.spec[*]'],
    ['.spec.replicas.'],
    ['.status.conditions[?(@.type=="Ready")].status', 'True'],
    [".status.conditions[?(@.type != 'Ready')].status", 'False'],
    ['.spec.list[?(@.n>1)].s', 'b'],
    ['.spec.list[?(@.s)].n', 1, 2],
    ['.spec.list[*].s', 'a', 'b'],
    ['.spec.list[-1].s', 'b'],
    ['.spec.list[0:1].s', 'a'],
    ['.spec.list[0,1].n', 1, 2],
    ['..type', 'Ready', 'Old'],
    ['.spec.none.at.all'],
    ['.spec.list[7].s'],
    ['.spec.replicas[0]'],
  ];
  for (const [path, ...wanted] of cases) t.same(parseJsonPath(path)?.(pod), wanted, path);
  const deep = Array.from({ length: 40 }).reduce<Json>((inner) => ({ a: inner }), 0);
  t.equal(
    parseJsonPath('..a'.repeat(40))?.(deep).length,
    1,
    'no value is looked at again and again',
  );
  t.same(parseJsonPath("['a','a']".repeat(40))?.(deep), [0, 0]);
  const longest = `${'a.'.repeat(126)}a/${'b'.repeat(63)}`;
  const escaped = `.metadata.annotations.${longest.replaceAll('.', '\\.')}`;
  t.same(parseJsonPath(escaped)?.({ metadata: { annotations: { [longest]: 'x' } } }), ['x']);
  t.same(parseJsonPath('.'.padEnd(1_000, 'a'))?.({ ['a'.repeat(999)]: 1 }), [1]);
  t.equal(parseJsonPath('.'.padEnd(1_001, 'a')), undefined);
  const invalid = [
    '.spec[',
    '.spec[?(@.a=~"x")]',
    '.spec[a]',
    '.spec["a"]',
    '.spec[ 0]',
    '.a....b',
  ];
  for (const path of [...invalid, '.a\\', '.a,b', '.a\n', '.a[?(@.b=="\\q")]', '.a 1.2.3']) {
    t.equal(parseJsonPath(path), undefined, path);
  }
  t.end();
});

t.test('cells have the type of their column (K36)', (t) => {
  const column = (type: string, jsonPath: string): JsonObject => ({ name: type, type, jsonPath });
  const additionalPrinterColumns = [
    column('integer', '.spec.big'),
    column('string', '.spec.list[0]'),
    column('string', '.spec.on'),
    column('boolean', '.spec.replicas'),
    column('number', '.spec.big'),
    { ...column('date', '.metadata.creationTimestamp'), priority: 1 },
    column('date', '.metadata.name'),
    column('string', '.spec.none'),
  ];
  const definition = readDefinition(widgetDefinition([{ additionalPrinterColumns }]));
  const printer = customPrinter(definition.versions[0]?.columns ?? []);
  t.same(printer.cells(pod, 300_000), [
    'a',
    1,
    '{"n":1,"s":"a"}',
    'true',
    null,
    1.5,
    '5m',
    '<invalid>',
    null,
  ]);
  t.equal(printer.columns[6]?.priority, 1);
  t.same(
    customPrinter([]).columns.map(({ name }) => name),
    ['Name', 'Age'],
  );
  t.end();
});

t.test('a second `..` does not read a deep object again for each level', (t) => {
  const depth = 500;
  let reads = 0;
  const around = (inner: Json): Json => ({
    get a() {
      reads++;
      return inner;
    },
  });
  const deep = Array.from({ length: depth }).reduce<Json>(around, { b: 'found' });
  t.same(parseJsonPath('..a..b')?.(deep), ['found', 'found']);
  t.ok(reads <= 4 * depth, `${reads} reads`);
  t.end();
});

t.test('the paths of a row share a budget, beyond which its cells are empty', (t) => {
  const column = { name: 'A', type: 'string', format: '', description: '', priority: 0 };
  const big = Array.from({ length: 20_000 }, (_, index) => ({ t: index }));
  const spec = { big, texts: ['a'.repeat(500_000)], last: 'z' };
  const rowsOf = (...paths: string[]) => {
    const printer = customPrinter(paths.map((jsonPath) => ({ ...column, jsonPath })));
    return () => printer.cells({ metadata: { name: 'a' }, spec }, 0).slice(1);
  };
  const ordinary = rowsOf('..t', '.spec.big[*].t', '.spec.big[?(@.t==7)].t', '.spec.last');
  for (let row = 0; row < 3; row++) t.strictSame(ordinary(), ['0', '0', '7', 'z']);
  for (const [path, columns] of [
    [`.spec.big[${'*,'.repeat(200)}*]..t`, 1],
    [`.spec.big[*][${"'x',".repeat(200)}'x']`, 1],
    ['..x', 30],
    ['.spec.big[?(@.t<0)]', 30],
    ['.spec.texts[?(@<@)]', 1_000],
  ] as const) {
    const cells = rowsOf('.spec.last', ...Array<string>(columns).fill(path), '.spec.last')();
    t.strictSame([cells[0], cells.at(-1)], ['z', null], path.slice(0, 20));
  }
  t.end();
});

t.test('a cell of the type string has the text that Go prints', (t) => {
  const column = { name: 'A', type: 'string', format: '', description: '', priority: 0 };
  const printer = customPrinter([{ ...column, jsonPath: '.spec' }]);
  const cases: readonly (readonly [Json, string])[] = [
    [null, '<no value>'],
    [{ b: '<', a: [1] }, '{"a":[1],"b":"\\u003c"}'],
    [12345678, '12345678'],
    [999999.5, '999999.5'],
    [1000000.5, '1.0000005e+06'],
    [0.0001, '0.0001'],
    [-0.000012, '-1.2e-05'],
    [1e21, '1e+21'],
  ];
  for (const [spec, text] of cases) t.equal(printer.cells({ metadata: {}, spec }, 0)[1], text);
  t.end();
});

t.test('versions of a group, the preferred one first', (t) => {
  const versions = ['v1alpha1', 'foo10', 'v11alpha2', 'v10', 'v1', 'v3beta1', 'foo1', 'v2'];
  const wanted = ['v10', 'v2', 'v1', 'v3beta1', 'v11alpha2', 'v1alpha1', 'foo1', 'foo10'];
  t.same(versions.sort(compareVersions), wanted);
  t.end();
});

t.test('the warning for a deprecated version names its replacement', (t) => {
  const definition = readDefinition({
    ...widgetDefinition([
      { name: 'v1beta1', deprecated: true },
      { name: 'v1' },
      { name: 'v2alpha1', deprecated: true, deprecationWarning: 'gone soon' },
    ]),
    status: { acceptedNames: { kind: 'Widget' } },
  });
  const warnings = definition.versions.map((version) => deprecationWarningOf(definition, version));
  t.same(warnings, [
    'example.com/v1beta1 Widget is deprecated; use example.com/v1 Widget',
    undefined,
    'gone soon',
  ]);
  t.end();
});
