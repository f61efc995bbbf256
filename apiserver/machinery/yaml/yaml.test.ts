/** The expected values are those of kube-apiserver 1.34 for the same text. */
import fc from 'fast-check';
import t from 'tap';
import { finish } from '../../../base/async/scheduler';
import { stringifyJson } from '../json';
import { jsonDepthMax } from '../../../base/encoding/json-parser';
import { JsonNumber, type Json } from '../object';
import { parseYaml, stringifyYaml, stringifyYamlList, yamlBytesMax } from '.';

/** The value, or the error message. */
function yaml(input: string | Buffer): Json {
  const result = parseYaml(Buffer.from(input));
  return result.kind === 'parsed' ? result.value : result.message;
}

t.test('scalars have the values that Kubernetes gives them (K32)', (t) => {
  const cases: [string, Json][] = [
    ['yes', true],
    ['off', false],
    ['"on"', 'on'],
    ['oN', 'oN'],
    ['~', null],
    ['', null],
    ['010', 8],
    ['08', 8],
    ['0o644', 420],
    ['-0X1F', -31],
    ['0B1', 1],
    ['1_000', 1000],
    ['.5', 0.5],
    ['1e3', 1000],
    ['1e999', '1e999'],
    ['.', '.'],
    ['12:30', '12:30'],
    ['2020-01-01', '2020-01-01'],
    ['9007199254740993', new JsonNumber('9007199254740993')],
    ['!!binary aGk=', 'hi'],
    ['!!float 1', 1],
    ['!!int "7"', 7],
    ['!!str\n  5', '5'],
    ['!custom 5', '5'],
    ['"a"#comment', 'a'],
    ['"a\nb"', 'a b'],
    ['[a,\nb\n]', ['a', 'b']],
    ['|\n  x', 'x'],
    ['|\n  x\n', 'x\n'],
    ['|\n  x\n# comment', 'x\n'],
    ['"x\\n"', 'x\n'],
    ['\n  "x\\n"', 'x\n'],
    ['{on: a, 010: b, 1.10: c, 1e6: d}', { true: 'a', 8: 'b', 1.1: 'c', '1e+06': 'd' }],
  ];
  for (const [text, v] of cases) t.strictSame(yaml(`v: ${text}`), { v }, JSON.stringify(text));
  t.end();
});

t.test('documents, aliases, merges and duplicate keys', (t) => {
  t.equal(yaml(''), null);
  t.strictSame(yaml('a: 1\n---\nb: [\n'), { a: 1 }, 'only the first document is read');
  t.strictSame(yaml('x: &a {q: 1, r: 1}\nz: {<<: *a, r: 2}\n'), {
    x: { q: 1, r: 1 },
    z: { q: 1, r: 2 },
  });
  t.strictSame(yaml('q: 0\n<<: [{q: 1}, {q: 2}]\n'), { q: 1 });
  t.strictSame(yaml(`[&a x${', *a'.repeat(120)}]`), Array(121).fill('x'));
  t.equal(stringifyJson(yaml('__proto__: {a: 1}')), '{"__proto__":{"a":1}}');
  t.match(parseYaml(Buffer.from('a: {b: 1, "b": 2}')), {
    value: { a: { b: 2 } },
    duplicateFields: ['a.b'],
  });
  t.has(parseYaml(Buffer.from('a: 1\na:\n  <<: {b: 1}\n  b: 2\n')), {
    duplicateErrors: ['line 3: key "a" already set in map', 'line 4: key "b" already set in map'],
  });
  t.end();
});

t.test('encodings and line ends', (t) => {
  const text = '\ufeffa: café\rb: |\r\n  x\r\n';
  const utf16 = () => Buffer.from(text, 'utf16le');
  for (const input of [text, utf16(), utf16().swap16()]) {
    t.strictSame(yaml(input), { a: 'café', b: 'x\n' });
  }
  t.match(yaml(Buffer.from('a: b\nc: café\n', 'latin1')), /^yaml: line 2: invalid UTF-8/);
  t.match(yaml(Buffer.from('a: b', 'utf16le')), /UTF-16 without a byte order mark/);
  t.end();
});

t.test('invalid YAML is rejected with its cause', (t) => {
  const cases: [string, RegExp][] = [
    ['a:\n\t- b', /^yaml: line 2: /],
    ['a: *.example.com', /unidentified alias/],
    ['a:\xa0b\nc: d', /line 1 has a non-breaking space/],
    ['```yaml\na: b\n```', /Markdown fence/],
    ['a: &a [*a]', /contains itself/],
    ['a: .inf', /JSON has no value for .inf/],
    ['a: !!int x', /cannot decode a !!str as a !!int/],
    ['a: !!binary a', /invalid base64/],
    ['~: a', /key is null/],
    ['[a]: b', /not a scalar/],
    ['<<: a', /map merge requires map/],
    ['a: "\x7f"', /control characters/],
    ['a: 1\n- b', /^yaml: line 2: /],
    [`v: [${','.repeat(200_000)}]`, /^yaml: line 1: /],
  ];
  for (const [text, message] of cases) t.match(yaml(text), message, message.source);
  t.end();
});

t.test('aliases cannot expand a small document into a huge one', (t) => {
  const levels = (item: (i: number) => string) =>
    `- &a0 {x: 1}\n${Array.from({ length: 40 }, (_, i) => `- &a${i + 1} ${item(i)}\n`).join('')}`;
  const bombs = [
    levels((i) => `[*a${i}, *a${i}]`),
    levels((i) => `{<<: [*a${i}, *a${i}]}`),
    `v: [&a [${'{},'.repeat(50_000)}]${',*a'.repeat(100)}]`,
    `v: [&a ${'x'.repeat(100_000)}${',*a'.repeat(100)}]`,
    `v: [&a [${'1,'.repeat(1000)}]${',*a'.repeat(300)}]`,
  ];
  for (const bomb of bombs) t.equal(yaml(bomb), 'yaml: document contains excessive aliasing');
  t.end();
});

t.test('a large document without aliases is too large, not excessively aliased', (t) => {
  const message = 'yaml: document is too large: the limit is 3145728 bytes as JSON';
  const large = 'x'.repeat(2 * yamlBytesMax);
  for (const text of [`a: ${large}${large}`, `a: ${large}\nb: ${large}`]) {
    t.match(parseYaml(Buffer.from(text), Infinity), { kind: 'invalid', message });
  }
  t.end();
});

t.test('YAML has a size limit, unless it is JSON', (t) => {
  const text = 'x'.repeat(yamlBytesMax - 3);
  t.strictSame(yaml(`a: ${text}`), { a: text });
  t.equal(yaml(`a: ${text}x`), 'yaml: limit is 1048576 bytes, received 1048577: send JSON');
  t.strictSame(yaml(`{"a":"${text}x"}`), { a: `${text}x` });
  t.end();
});

t.test('YAML nests as deep as JSON, in both directions', (t) => {
  const nested = (depth: number, inner = '1') => '['.repeat(depth) + inner + ']'.repeat(depth);
  const tooDeep = [
    nested(jsonDepthMax + 1),
    '['.repeat(100_000),
    '{a: '.repeat(5_000),
    '- '.repeat(5_000),
    '? '.repeat(5_000),
    '[a: '.repeat(999) + ']'.repeat(999),
    `[&a ${nested(600)}, ${nested(600, '*a')}]`,
  ];
  for (const text of tooDeep) t.equal(yaml(text), 'yaml: exceeded max depth');
  const deepest = nested(jsonDepthMax);
  t.equal(stringifyJson(yaml(stringifyYaml(yaml(deepest)))), deepest);
  t.end();
});

t.test('strings that a parser could misread are quoted and escaped', (t) => {
  const plain = ['0o17', '0X1F', '0B1', '1_0', 'y', '12:30', '1e3', '2020-01-01', '<<'];
  for (const v of plain) t.equal(stringifyYaml({ v }), `v: "${v}"\n`);
  t.equal(stringifyYaml({ v: '\tfoo\nbar' }), 'v: "\\tfoo\\nbar"\n');
  t.equal(stringifyYaml({ v: 'a\u2028\x7f' }), 'v: "a\\L\\x7F"\n');
  t.equal(stringifyYaml({ v: new JsonNumber('9007199254740993') }), 'v: 9007199254740993\n');
  const unit = fc.constantFrom(...Array.from('0xo_.e-+yn:#?,[ \n\t"\'é\x85'));
  const text = fc.string({ unit, maxLength: 5 });
  const roundTrips = (value: Json) =>
    stringifyJson(yaml(stringifyYaml(value))) === stringifyJson(value);
  t.doesNotThrow(() => fc.assert(fc.property(fc.dictionary(text, fc.array(text)), roundTrips)));
  t.end();
});

t.test('a list that is written in steps has the text of the whole', (t) => {
  const group = { versions: [{ version: 'v1', verbs: ['get'] }], metadata: { name: 'on' } };
  for (const items of [[], [group], [group, { text: 'a\nb' }, {}], null]) {
    const list = { kind: 'List', metadata: {}, items, apiVersion: 'v1' };
    t.equal(finish(stringifyYamlList(list)), stringifyYaml(list, 'kubernetes'));
  }
  t.end();
});
