/** kube-apiserver's results and costs for expressions at the edges of the language. */
import t from 'tap';
import { featureGatesOf } from '../features';
import {
  admissionScope,
  compileExpression,
  EvaluationError,
  Evaluator,
  ExpressionError,
  failureText,
  typeText,
  variableType,
} from './index';

const names = admissionScope({ hasParams: false });
const values = new Map([['object', null]]);

function compile(text: string) {
  const compiled = compileExpression(text, names, 'new', { gates: featureGatesOf() });
  if (compiled instanceof ExpressionError) throw new Error(failureText(text, compiled));
  return compiled;
}

const evaluate = (text: string, evaluator = new Evaluator(1_000_000)) =>
  evaluator.evaluate(compile(text), values);

const TRUE = {
  'unsigned integers': [
    '7u / 2u == 3u && 7u % 2U == 1u && 0xFFu - 5u * 2u == 245u && type(1u) == uint',
    "uint('18446744073709551615') > 9223372036854775807 && int(3u) == 3 && uint(2.9) == 2u",
    "dyn(1u) == 1 && dyn(1u) == 1.0 && -1 < 0u && string(7u) == '7' && double(2u) == 2.0",
    "{1u: 'a'}[dyn(1)] == 'a' && {1: 'a'}[dyn(1.0)] == 'a' && ['a', 'b'][dyn(1u)] == 'b'",
    "[2u, 1u].sum() == 3u && [2u, 1u].min() == 1u && '%x %d'.format([255u, 1u]) == 'ff 1'",
  ],
  'optional elements': [
    '[?optional.of(1), ?optional.none(), 3] == [1, 3] && [?object.?a] == []',
    "{?'a': optional.of(1), ?'b': optional.none()} == {'a': 1}",
    "{'a': 1, ?'a': optional.none()} == {}",
    'dyn(1).orValue(2) == 1 && optional.of(null).orValue(null) == null',
    'optional.ofNonZeroValue(timestamp(0)).hasValue() && !optional.ofNonZeroValue(0u).hasValue()',
  ],
  numbers: [
    'dyn(9007199254740993) == 9007199254740992.0 && 9007199254740993 <= 9007199254740992.0',
    "double('0x1p4') == 16.0 && double('-inf') < -1e308 && string(-0.0) == '-0'",
    "'%.0f %.0f %.2f'.format([2.5, 3.5, 0.125]) == '2 4 0.12'",
    "'%.1e'.format([250.0]) == '2.500000×10⁰²' && '%.0f'.format([1e21]).size() == 29",
  ],
  times: [
    "timestamp('2026-01-01T00:00:00.000000001Z') - timestamp('2026-01-01T00:00:00Z') == duration('1ns')",
    "string(timestamp('2031-02-03T04:05:06-05:00') + duration('1h')) == '2031-02-03T05:05:06-05:00'",
    "timestamp('2031-02-03T04:05:06-05:00').getHours() == 9 && int(duration('1us')) == 1000",
    "int(timestamp('1969-12-31T23:59:59.5Z')) == -1 && timestamp(-1).getMilliseconds('2:30') == 0",
    "timestamp('1969-12-31T23:59:59.25Z').getMilliseconds() == 250",
    "[duration('1s')].filter(x, false).sum() < duration('1h') && type([0.5].filter(x, false).sum()) == double",
  ],
  strings: [
    "'\\uffff' < '😀' && '😀x'.split('') == ['😀', 'x'] && '😀x'.replace('', '-', 2) == '-😀-x'",
    "'\\u0085x\\ufeff'.trim() == 'x\\ufeff' && 'a'.indexOf('', 9) == 9 && '😀x'.charAt(1) == 'x'",
    "'%s'.format([['\\x00é']]) == '[\"\\\\x00é\"]' && string(b'\\xef\\xbb\\xbf').size() == 1",
  ],
  'types of Kubernetes': [
    "type(ip('::1')) == net.IP && type(cidr('::/0')) == net.CIDR && ip('::1') != dyn(true)",
    "['20E', '2.5Gi', '2000m', '2.0', '1000Ti'].all(q, !quantity(q).isInteger())",
    "['1E', '100Gi', '1.5k'].all(q, quantity(q).isInteger()) && quantity('1').add(1) == quantity('2')",
    "url('/?a=%zz&b=c+d&e;f').getQuery() == {'b': ['c d']} && url('//h/p').getHost() == 'h'",
    "url('/a%2Fb').getEscapedPath() == '/a%2Fb' && url('/a%2Fb é').getEscapedPath() == '/a/b%20%C3%A9'",
    "!isURL('http://h#f') && !isSemver('18446744073709551616.0.0')",
  ],
};

for (const [name, expressions] of Object.entries(TRUE)) {
  t.test(name, (t) => {
    for (const expression of expressions) t.equal(evaluate(expression), true, expression);
    t.end();
  });
}

t.test('expressions that compile but fail at run time', (t) => {
  const cases = [
    ['0u - 1u', 'unsigned integer overflow'],
    ['uint(-1 * 1)', 'unsigned integer overflow'],
    ['-9223372036854775808 % -1', 'integer overflow'],
    ['int(-9223372036854775808.0 * 1.0)', 'integer overflow'],
    ['0.0 / 0.0 < 1.0', 'NaN values cannot be ordered'],
    ["string(b'\\xff' + b'')", 'invalid UTF-8'],
    ["duration('4000000' + 'h')", "from 'string' to 'google.protobuf.Duration'"],
    ["timestamp(0).getHours('europe/paris')", 'unknown time zone'],
    ["quantity('20E').asInteger()", 'cannot convert value to integer'],
    ["quantity('2') == quantity('1').add(1)", 'no such overload'],
    ["ip('::1') == dyn(true)", 'no such overload'],
    ["{semver('1.0.0'): 1}", 'unhashable'],
    ["optional.of('::1').optMap(x, ip(x))", 'unsupported conversion'],
    ['(true ? has(object.?a.b) : false) && true', 'no such overload'],
    ['object.spec', 'no such key: spec'],
    ['object.all(x, true)', 'expected iterable type'],
    ["dyn([1]).join(',')", 'no such overload: join(list, string)'],
    ["[dyn('a'), dyn(1)].join()", 'join: invalid input: 1'],
    ["[dyn(1), dyn('a')].sort()", 'list elements must have the same type'],
  ] as const;
  for (const [expression, message] of cases) {
    const error = t.throws(() => evaluate(expression), EvaluationError, expression);
    t.match(String(error), message);
  }
  t.end();
});

t.test('expressions that do not compile', (t) => {
  const cases = [
    ["[object.metadata.name, '1']", "expected type 'dyn' but found 'string'"],
    ["{'a': object.a, 'b': 'x'}", "expected type 'dyn' but found 'string'"],
    ['[[1], [object]]', "expected type 'list(int)' but found 'list(dyn)'"],
    ['[int, string]', "expected type 'type(int)' but found 'type(string)'"],
    ['[?1]', "expected type 'optional_type(int)' but found 'int'"],
    ['-1u', "'-_' applied to '(uint)'"],
    ['18446744073709551616u', 'invalid uint literal'],
    ['--9223372036854775808', 'invalid int literal'],
    ['request.nmae', "undefined field 'nmae'"],
    ['request.kind == request.resource', '(kubernetes.GroupVersionKind, kubernetes.GroupVersionR'],
    ["namespaceObject.metadata.labels['a'] == 1", "'_==_' applied to '(string, int)'"],
    ["quantity('1').sign()", "'sign' applied to 'kubernetes.Quantity.()'"],
    ["'%d'.format(['a'])", 'decimal clause can only be used on integers, was given string'],
    ["'%s %s'.format([1])", 'index 1 out of range'],
    ["'%s'.format([1, 2])", 'too many arguments supplied to string.format (expected 1, got 2)'],
    ["'%s'.format([[optional.none()]])", 'was given optional_type'],
    ["'%z'.format([1])", 'unrecognized formatting clause "z"'],
    ["true || bool('x')", "instantiation failed: type conversion error from 'string' to 'bool'"],
    ['int(dyn(-9223372036854775808.0))', 'program instantiation failed: integer overflow'],
    ["object[b'a']", 'program instantiation failed: invalid qualifier type: types.Bytes'],
    ["'a'.find('(')", 'program instantiation failed: error parsing regexp'],
    ['1 + true || other', /1:3: found no matching overload[^]*1:13: undeclared reference/],
  ] as const;
  for (const [expression, message] of cases) {
    t.match(String(t.throws(() => compile(expression), expression)), message);
  }
  t.end();
});

t.test('types are inferred from all uses', (t) => {
  const cases = [
    ['[[], [1]]', 'list(list(int))'],
    ['[optional.none(), optional.of(1)]', 'list(optional_type(int))'],
    ["true ? 'a' : object.x", 'dyn'],
    ["object.x + 'a'", 'string'],
    ['object.x + object.y', 'dyn'],
    ['object.?x.orValue(1)', 'dyn'],
    ["[request.name, 'a'].transformMap(i, x, [x])", 'map(int, list(string))'],
    ["'%s'.format([[object.x, 1]])", 'string'],
  ] as const;
  for (const [expression, type] of cases) t.equal(typeText(compile(expression).type), type);
  const { type } = compile("{'a': [request.kind]}");
  t.equal(typeText(variableType(type)), 'map(string, list(dyn))', 'a variable hides objects');
  t.end();
});

t.test('an evaluation costs what it does in Kubernetes', (t) => {
  const text = `'${'a'.repeat(95)}'`;
  const cases = [
    ["'a' in ['a', 'b'] && true", 0],
    ['has(object.a)', 1],
    ['[object].size()', 12],
    [`${text} + ${text}`, 19],
    [`${text}.matches('^a+b?a+$')`, 20],
    [`${text}.split('')`, 19],
    ['[1, 2, 3].all(x, x > 0)', 16],
    ['[1, 2, 3].exists(x, x > 0)', 10],
    ['[1, 2, 3].map(x, x * 2)', 43],
    ['[3, 1, 2].sort()', 29],
  ] as const;
  for (const [expression, cost] of cases) {
    const evaluator = new Evaluator(1000);
    evaluate(expression, evaluator);
    t.equal(1000 - evaluator.left, cost, expression.slice(-40));
  }
  t.end();
});
