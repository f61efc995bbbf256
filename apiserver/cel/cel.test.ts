import t from 'tap';
import { featureGatesOf } from '../features';
import {
  compileExpression,
  CostExceeded,
  dyn,
  errorText,
  Evaluator,
  ExpressionError,
  typeNamed,
  type CelValue,
  type Origin,
  type Type,
} from './index';

const gates = featureGatesOf();

const string = typeNamed('string');
const self: Type = {
  ...typeNamed('object'),
  fields: new Map([
    ['n', typeNamed('int')],
    ['s', string],
    ['list', typeNamed('list', string)],
    ['map', typeNamed('map', string, typeNamed('int'))],
    ['absent', string],
    ['port', dyn],
  ]),
};
const fields: Readonly<Record<string, CelValue>> = {
  n: 5n,
  s: 'héllo',
  list: ['a', 'b', 'a'],
  map: mapValue({ x: 1n, y: 2n }),
  port: 'http',
};

function mapValue(of: Readonly<Record<string, CelValue>>): CelValue {
  return { kind: 'map', keys: Object.keys(of), get: (key) => of[key as string] };
}

const types = new Map([['self', self]]);
const values = new Map([['self', mapValue(fields)]]);

function evaluate(text: string, origin: Origin = 'new', budget = 1_000_000): CelValue {
  const compiled = compileExpression(text, types, origin, { gates, hasBindings: true });
  if (compiled instanceof Error) throw compiled;
  return new Evaluator(budget).evaluate(compiled, values);
}

t.test('expressions that are true', (t) => {
  const expressions = [
    'self.n + 2 * 3 == 11 && self.n % 2 == 1 && -self.n < 0',
    'self.n > 4.5 && 1.5 < self.n && 7 / 2 == 3',
    "self.s.size() == 5 && size(self.s) == 5 && self.s.startsWith('h')",
    "self.s.matches('^h.llo$') && !'xhello'.matches('^hello')",
    "has(self.s) && !has(self.absent) && self.?absent.orValue('z') == 'z'",
    "self.list.all(x, x in ['a', 'b']) && self.list.exists(x, x == 'b')",
    "self.list.exists_one(x, x == 'b') && !self.list.exists_one(x, x == 'a')",
    "self.list.filter(x, x == 'a').size() == 2 && self.list.map(x, x + '!')[0] == 'a!'",
    "self.list.map(x, x != 'b', x) == ['a', 'a']",
    "self.list.all(i, x, i < 3 && x != '') && self.list.transformList(i, x, i) == [0, 1, 2]",
    "self.map.all(k, self.map[k] > 0) && 'x' in self.map && self.map.x == 1",
    "self.map.transformMap(k, v, v + 1) == {'y': 3, 'x': 2}",
    "type(self.port) == string && (type(self.port) == int ? self.port > 0 : self.port != '')",
    "self.absent == 'x' || true",
    "false && self.absent == 'x' ? false : true",
    "'a,b'.split(',').join('-') == 'a-b' && 'abc'.substring(1) == 'bc' && 'aba'.replace('a', 'c') == 'cbc'",
    "'%s has %d'.format([self.s, self.n]) == 'héllo has 5'",
    "duration('90m') > duration('1h') && duration('1h30m') == duration('90m')",
    "timestamp('2026-01-31T12:00:00Z').getFullYear() == 2026",
    "timestamp('2026-01-31T12:00:00Z') - timestamp('2026-01-31T11:00:00Z') == duration('1h')",
    "quantity('1500m').isLessThan(quantity('2')) && quantity('1Gi').compareTo(quantity('1024Mi')) == 0",
    "isURL('https://a.b:80/c') && url('https://a.b:80/c').getHostname() == 'a.b'",
    "isIP('::1') && isCIDR('10.0.0.0/8') && !isIP('1.2.3')",
    "sets.contains(self.list, ['b']) && [1, 2, 3].sum() == 6 && [1, 2].isSorted() && [3, 1].max() == 3",
    'cel.bind(x, self.n * 2, x + x) == 20 && optional.of(1).hasValue()',
    "self.?absent.optMap(x, x + '!').orValue('none') == 'none'",
  ];
  for (const expression of expressions) t.equal(evaluate(expression), true, expression);
  t.end();
});

t.test('a presence test or optional selection finds nothing in null or a scalar', (t) => {
  for (const value of ['dyn(null)', 'self.port', 'dyn(1)']) {
    t.equal(
      evaluate(`has(${value}.a) || ${value}.?a.b.hasValue() || ${value}[?0].hasValue()`),
      false,
    );
    t.throws(() => evaluate(`${value}.a`), { name: 'EvaluationError' });
    t.throws(() => evaluate(`has(${value}.a.b)`), { name: 'EvaluationError' });
  }
  t.equal(evaluate("{'k': dyn(null)}.?k.deeper.hasValue()"), false);
  t.end();
});

t.test('the function libraries of Kubernetes', (t) => {
  const expressions = [
    // Quantities, URLs and patterns.
    "quantity('50k').add(20) == quantity('50020') && quantity('50k').sub(quantity('20k')).asInteger() == 30000",
    "sign(quantity('-1')) == -1 && !quantity('1.5').isInteger() && quantity('1.5').asApproximateFloat() == 1.5",
    "url('https://a.b/c?k=1&k=2&l=x%20y').getQuery() == {'k': ['1', '2'], 'l': ['x y']}",
    "url('https://u:p@[::1]:80/a b').getHostname() == '::1' && url('https://c/a b').getEscapedPath() == '/a%20b'",
    "isURL('/path') && !isURL('../path') && !isURL('https://a:b:c/')",
    "'abc 123'.find('[0-9]+') == '123' && 'abc'.find('x') == ''",
    "'12 abc 456'.findAll('[0-9]+') == ['12', '456'] && '1 2 3'.findAll('[0-9]', 2) == ['1', '2']",
    "'ab'.findAll('x*') == ['', '', ''] && 'xa'.findAll('x*') == ['x', '']",
    // Addresses.
    "ip('127.0.0.1').isLoopback() && ip('::1').family() == 6 && string(ip('2001:DB8::0:1')) == '2001:db8::1'",
    "ip.isCanonical('2001:db8::abcd') && !ip.isCanonical('2001:DB8::ABCD') && !ip.isCanonical('2001:db8::0:0:0:abcd')",
    "!isIP('127.0.0.256') && !isIP('01.2.3.4') && !isIP('::ffff:1.2.3.4') && !isIP('fe80::1%eth0') && !isIP(':::1')",
    "ip('0.0.0.0').isUnspecified() && ip('224.0.0.1').isLinkLocalMulticast() && !ip('224.0.1.1').isLinkLocalMulticast()",
    "ip('ff02::1').isLinkLocalMulticast() && ip('fe80::1').isLinkLocalUnicast() && ip('192.168.0.1').isGlobalUnicast()",
    "!ip('255.255.255.255').isGlobalUnicast() && !ip('ff00::1').isGlobalUnicast() && ip('1:0:0:2::3') == ip('1::2:0:0:0:3')",
    "cidr('192.168.0.0/24').containsIP('192.168.0.1') && !cidr('192.168.0.0/24').containsIP(ip('192.168.1.1'))",
    "cidr('192.168.0.0/16').containsCIDR('192.168.10.0/24') && !cidr('192.168.0.0/16').containsCIDR(cidr('192.0.0.0/8'))",
    "cidr('192.168.0.1/24').masked() == cidr('192.168.0.0/24') && cidr('::1/128').prefixLength() == 128",
    "cidr('10.0.0.1/8').ip() == ip('10.0.0.1') && !isCIDR('192.168.0.0/33') && !isCIDR('::1/129') && !isCIDR('10.0.0.0')",
    "['10.0.0.1'].all(ip, ip.startsWith('10.') && isIP(ip))",
    // Versions.
    "semver('1.2.3').major() == 1 && semver('1.2.3').minor() == 2 && semver('1.2.3').patch() == 3",
    "semver('1.0.0-rc.2').isLessThan(semver('1.0.0')) && semver('1.0.0-rc.10').isGreaterThan(semver('1.0.0-rc.2'))",
    "semver('1.0.0-a').compareTo(semver('1.0.0-1')) == 1 && semver('1.0.0+x') == semver('1.0.0+y')",
    "!isSemver('v1.0') && isSemver('v1.0', true) && semver('01.01', true) == semver('1.1.0') && !isSemver('1.02.3')",
    // Formats.
    "!format.dns1123Label().validate('my-name').hasValue() && format.dns1123Label().validate('A').value().size() == 1",
    "format.named('uuid').value().validate('x').value() == ['does not match the UUID format'] && !format.named('x').hasValue()",
    "!format.dns1123LabelPrefix().validate('my-').hasValue() && format.date().validate('2021-13-01').hasValue()",
    "'%s %s %s'.format([1.5, true, [1, 2]]) == '1.5 true [1, 2]' && '%d%%'.format([5]) == '5%'",
    "'%s'.format([{'b': 1, 'a': duration('1m')}]) == '{\"a\":duration(\"60s\"), \"b\":1}'",
    "'%.3f %b %o %x %X'.format([1234.5, 5, 8, 'az', 255]) == '1,234.500 101 10 617a FF'",
    "'%e'.format([2.71828]) == '2.718280×10⁰⁰' && string(2000000.0) == '2e+06'",
    'strings.quote(\'a"\\n\') == \'"a\\\\"\\\\n"\'',
    // Lists, maps and optionals.
    "[3, 1, 2].sort() == [1, 2, 3] && ['b', 'a'].sortBy(x, x == 'a' ? 0 : 1) == ['a', 'b'] && [1, 2].reverse() == [2, 1]",
    '[1, 2, 1].distinct() == [1, 2] && [1, 2, 3, 4].slice(1, 3) == [2, 3] && lists.range(3) == [0, 1, 2]',
    "[[1], [2, 3]].flatten() == [1, 2, 3] && [duration('1s'), duration('2s')].sum() == duration('3s')",
    "{'a': 1}.transformMapEntry(k, v, {v: k}) == {1: 'a'} && [duration('1s'), duration('2s')].max() == duration('2s')",
    "{'a': 1, 'a': 2} == {'a': 2} && {'a': 1, 'a': 2}.size() == 1",
    "!optional.ofNonZeroValue('').hasValue() && [optional.of(1), optional.none()].unwrapOpt() == [1]",
    'self.?n.orValue(1 / 0) == 5 && [1, 2].first().value() == 1 && ![].last().hasValue()',
    // Timestamps in a time zone.
    "timestamp('2026-07-01T00:30:00Z').getHours('America/New_York') == 20 && timestamp('2026-07-01T00:30:00Z').getDate('-08:00') == 30",
    "timestamp('2026-02-01T00:00:00.25Z').getMilliseconds() == 250 && timestamp('2026-02-01T00:00:00Z').getDayOfYear() == 31",
  ];
  for (const expression of expressions) t.equal(evaluate(expression), true, expression);
  t.end();
});

t.test('an invalid expression is rejected at compile time, with its position', (t) => {
  const cases: readonly [string, string][] = [
    ['self.x == 1', "undefined field 'x'"],
    ['other', "undeclared reference to 'other'"],
    ['self.s.foo()', "undeclared reference to 'foo'"],
    ["self.n == 'a'", "found no matching overload for '_==_' applied to '(int, string)'"],
    ['self.n + 1.5 > 2.0', "found no matching overload for '_+_' applied to '(int, double)'"],
    ['self.s.matches(1)', "found no matching overload for 'matches' applied to 'string.(int)'"],
    ['has(self)', 'invalid argument to has() macro'],
    ['self.n.all(x, true)', /cannot be range of a comprehension/.source],
    ["self.s.matches('[')", 'invalid matches argument'],
    ["duration('1x') > duration('1s')", 'invalid duration argument'],
    ["duration('99999999999999999999s') > duration('1s')", 'invalid duration argument'],
    ["[1, 'a'].size() == 2", "expected type 'int' but found 'string'"],
    [`[1]${'.map(x, {x: x})'.repeat(100)} == []`, 'the types are too complex'],
    ['ip.isCanonical(1)', "found no matching overload for 'ip.isCanonical' applied to '(int)'"],
  ];
  for (const [expression, text] of cases) {
    t.throws(() => evaluate(expression), {
      name: 'ExpressionError',
      message: new RegExp(RegExp.escape(text)),
    });
  }
  try {
    evaluate('true &&\n self.x');
  } catch (error) {
    t.ok(error instanceof ExpressionError);
    const shown = error instanceof ExpressionError ? errorText('true &&\n self.x', error) : '';
    t.match(shown, /^ERROR: <input>:2:\d+: undefined field 'x'\n \|  self.x\n \| \.+\^$/);
  }
  t.throws(() => evaluate('1 +'), { name: 'ExpressionError', message: /^Syntax error/ });
  t.end();
});

t.test('an evaluation error gives its reason', (t) => {
  const cases: readonly [string, string][] = [
    ["self.absent == 'x'", 'no such key: absent'],
    ["self.absent == 'x' || 1 / (self.n - 5) == 0", 'no such key: absent'],
    ['1 / (self.n - 5) == 0', 'division by zero'],
    [
      'self.list.transformMapEntry(i, x, {x: i}).size() == 3',
      'insert failed: key a already exists',
    ],
    ['9223372036854775807 + self.n > 0', 'integer overflow'],
    ["int('9999999999999999999' + '9') > 0", "type conversion error from 'string' to 'int'"],
    ["semver('999999999999999999999.0.0').major() > 0", 'semver: invalid'],
    ['self.list[3] == self.s', 'index out of bounds: 3'],
    ['self.port + 1 > 0', 'no such overload'],
    ["self.list.all(x, x.size() < 2 && self.absent == 'a')", 'no such key: absent'],
  ];
  for (const [expression, message] of cases) {
    t.throws(() => evaluate(expression), { name: 'EvaluationError', message: new RegExp(message) });
  }
  t.end();
});

/** Evaluates with two equal lists of lists of lists: small, but with a quintillion numbers. */
function nested(body: string): string {
  const doubled = 'cel.bind(x, [dyn(x), dyn(x)], cel.bind(y, [dyn(y), dyn(y)], '.repeat(60);
  return `cel.bind(x, [dyn(1)], cel.bind(y, [dyn(1)], ${doubled}${body}${')'.repeat(122)}`;
}

t.test('no expression runs longer than its budget allows', (t) => {
  const range = `[${Array.from({ length: 300 }, (_, i) => i).join(', ')}]`;
  const grown = 'cel.bind(x, x + x, '.repeat(60);
  const many = 'lists.range(4000)';
  const long = `'${'a'.repeat(12_000)}'`;
  const bombs = [
    `${range}.all(a, ${range}.all(b, ${range}.all(c, a + b + c >= 0)))`,
    `cel.bind(x, self.s, ${grown}x.size() > 0${')'.repeat(61)}`,
    `cel.bind(x, [1, 2], ${grown}x.size() > 0${')'.repeat(61)}`,
    `cel.bind(x, self.s, ${'cel.bind(x, x.replace("l", x), '.repeat(30)}x != ""${')'.repeat(31)}`,
    ...['x == y', "'%s'.format([x]) == ''", '[x].indexOf(y) == 0'].map(nested),
    ...['[x, y].distinct() == []', 'sets.contains([x], [y])', 'dyn(x).flatten(50) == []'].map(
      nested,
    ),
    'lists.range(9999999999).size() > 0',
    // Few steps for each item, but each yields a long value.
    `'%s'.format([${many}.map(x, ${long})]) == ''`,
    `${many}.map(x, ${long}).join('') == ''`,
    `${many}.all(x, ${long} == ${long})`,
  ];
  for (const bomb of bombs) {
    const end = bomb.replace(/\)+$/, '').slice(-40);
    t.throws(() => evaluate(bomb), CostExceeded, end);
  }
  t.end();
});

t.test('an expression with a low cost runs quickly', (t) => {
  const long = 'a&'.repeat(300_000);
  const expressions = [
    'cel.bind(l, lists.range(60000), l.all(x, l.exists(y, true)))',
    `url('/?${long}').getQuery()['a'].size() == 300000`,
    `(bytes('${long}') + bytes('${long}')).size() == 1200000`,
  ];
  for (const expression of expressions)
    t.ok(evaluate(expression, 'stored'), expression.slice(0, 40));
  t.end();
});

const isValid = (text: string) =>
  !(compileExpression(text, types, 'new', { gates }) instanceof Error);

t.test('the grammar is that of cel-go', (t) => {
  const expressions = [
    '.5 == 5e-1 && 0x1F == 31 && 010 == 10 && -9223372036854775808 < 0 && 3 -1 == 2',
    String.raw`r'\' == '\\' && br'a' == b'\141' && '\xe9' == '\u00e9' && '''a'b''' == "a'b"`,
    String.raw`size(b'é') == 2 && size(b'\xe9') == 1`,
    '1 == 1 in [true] // comment',
    `[${'1,'.repeat(1001)}].size() == 1001`,
    '[1].all(prototype, prototype < .self.n)',
    "type(duration('1s')) == google.protobuf.Duration",
    "b'a' < bytes(b'b') && timestamp(60) == timestamp('1970-01-01T00:01:00Z')",
    'self != null && self.port != null',
    `${'!'.repeat(20_000)}true`,
    `${'true && '.repeat(5000)}true`,
  ];
  for (const text of expressions) t.ok(isValid(text) && evaluate(text), text.slice(0, 60));
  const invalid = [
    String.raw`'\d' == ''`,
    "'a\nb' == ''",
    '[1].all(if, true)',
    '('.repeat(20_000),
    `1${' + 1'.repeat(20_000)} > 0`,
    `self.port${'.a'.repeat(20_000)}`,
    `'${'a'.repeat(100_000)}' == ''`,
  ];
  for (const text of invalid) t.notOk(isValid(text), text.slice(0, 60));
  t.end();
});

t.test('what only earlier releases accepted is rejected when new, and runs when stored', (t) => {
  const expressions = [
    'cel.bind(x, self.n, x > 1)',
    'self.n != null && self.list != null',
    '9223372036854775808 > 0',
    'true == 1 < 2',
    "[self.port, 'a'].size() == 2 && self.port == 'http' == true",
    "quantity('-1').sign() == -1",
    "true || bool('x')",
    "'%s'.format([1, 2]) == '1'",
    "size('a',) == 1",
    'true ? true ? true : false : false',
    String.raw`r'\''.size() == 2`,
  ];
  for (const text of expressions)
    t.same([isValid(text), evaluate(text, 'stored')], [false, true], text);
  t.end();
});
