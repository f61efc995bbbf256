import fc from 'fast-check';
import t from 'tap';
import { encodeJson, parseJsonText, parseTrustedJson, sameJson, stringifyJson } from './json';
import { jsonDepthMax } from '../../base/encoding/json-parser';
import { JsonNumber, type Json } from './object';

function parsed(text: string): Json {
  const result = parseJsonText(text);
  if (result.kind === 'invalid') throw new Error(result.message);
  return result.value;
}

function message(text: string): string {
  const result = parseJsonText(text);
  return result.kind === 'invalid' ? result.message : 'parsed';
}

t.test("JSON syntax errors have Go's messages (K30)", (t) => {
  const cases: readonly (readonly [string, string])[] = [
    ['', 'unexpected end of JSON input'],
    ['{', 'unexpected end of JSON input'],
    ['{"a"', 'unexpected end of JSON input'],
    ['"a', 'unexpected end of JSON input'],
    ['x', "invalid character 'x' looking for beginning of value"],
    ['[1,]', "invalid character ']' looking for beginning of value"],
    ["{'a'}", "invalid character '\\'' looking for beginning of object key string"],
    ['{"a" 1}', "invalid character '1' after object key"],
    ['{"a":1 "b"}', `invalid character '"' after object key:value pair`],
    ['[1 2]', "invalid character '2' after array element"],
    ['1 2', "invalid character '2' after top-level value"],
    ['01', "invalid character '1' after top-level value"],
    ['-a', "invalid character 'a' in numeric literal"],
    ['1.a', "invalid character 'a' after decimal point in numeric literal"],
    ['1ea', "invalid character 'a' in exponent of numeric literal"],
    ['trux', "invalid character 'x' in literal true (expecting 'e')"],
    ['"\\q"', "invalid character 'q' in string escape code"],
    ['"\\u12g4"', "invalid character 'g' in \\u hexadecimal character escape"],
    ['"\n"', "invalid character '\\n' in string literal"],
    ['['.repeat(jsonDepthMax + 1), 'exceeded max depth'],
  ];
  for (const [text, expected] of cases) t.equal(message(text), expected, text.slice(0, 20));
  t.equal(message('['.repeat(jsonDepthMax) + ']'.repeat(jsonDepthMax)), 'parsed');
  t.end();
});

t.test('the parser agrees with JSON.parse on any valid input', (t) => {
  fc.assert(
    fc.property(fc.json(), (text) => {
      const again: unknown = JSON.parse(stringifyJson(parsed(text)));
      return JSON.stringify(again) === JSON.stringify(JSON.parse(text));
    }),
    { numRuns: 200 },
  );
  t.end();
});

t.test('duplicate fields are reported by path, the last one wins (K50, T27)', (t) => {
  const result = parseJsonText('{"a":1,"b":[{"c":1,"c":2}],"a":{"x":1,"x":2}}');
  t.strictSame(result, {
    kind: 'parsed',
    value: { a: { x: 2 }, b: [{ c: 2 }] },
    duplicateFields: ['b[0].c', 'a', 'a.x'],
  });
  t.end();
});

t.test('the listing of duplicate fields stops when their paths get too long', (t) => {
  const name = 'n'.repeat(100_000);
  const result = parseJsonText(`{"${name}":{${'"a":1,'.repeat(20)}"a":2},"b":1,"b":2}`);
  t.strictSame(result, {
    kind: 'parsed',
    value: { [name]: { a: 2 }, b: 2 },
    duplicateFields: [`${name}.a`],
  });
  t.end();
});

t.test('int64 survives with all its digits (K32, T18)', (t) => {
  const value = parsed('{"n":9007199254740993,"m":-9223372036854775808,"s":1}');
  t.strictSame(value, {
    n: new JsonNumber('9007199254740993'),
    m: new JsonNumber('-9223372036854775808'),
    s: 1,
  });
  t.equal(stringifyJson(value), '{"n":9007199254740993,"m":-9223372036854775808,"s":1}');
  t.ok(sameJson(parseTrustedJson(encodeJson(value)), value));
  t.equal(
    stringifyJson({ a: [new JsonNumber('9007199254740993'), {}], b: [] }, 2),
    `{
  "a": [
    9007199254740993,
    {}
  ],
  "b": []
}`,
  );
  // The big number marker stays a string if a client sends it.
  t.equal(stringifyJson(['keelson:big-number']), '["keelson:big-number"]');
  t.equal(parsed('18446744073709551616'), 18446744073709551616);
  t.match(message('1e400'), /value out of range/);
  // This would take over a minute if the exact value were computed first.
  t.match(message('1'.repeat(30_000_000)), /value out of range/);
  t.end();
});

t.test('a lone surrogate becomes the replacement character (K32)', (t) => {
  t.equal(parsed('"a\\ud800b\\udc00\\ud83d\\ude00"'), 'a\ufffdb\ufffd\u{1f600}');
  t.end();
});

t.test('a field may have any name, __proto__ included', (t) => {
  const value = parsed('{"__proto__":{"polluted":true}}');
  t.ok(Object.hasOwn(value as object, '__proto__'));
  t.equal(({} as Record<string, unknown>)['polluted'], undefined);
  t.equal(stringifyJson(value), '{"__proto__":{"polluted":true}}');
  t.end();
});
