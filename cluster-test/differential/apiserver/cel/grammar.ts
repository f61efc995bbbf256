/**
 * The forms of generated expressions, by the type of their result. `#{int}` is a part of that type,
 * and `#{bool x:T}` one in which the variable `x` has type T. `T` is any type, `N` a number, `C` a
 * type with an order and `U` a second type; each stands for one type throughout a form.
 *
 * Go iterates over maps in random order, so a `map` has at most one entry. Larger ones occur only
 * inside of forms whose result does not depend on the order.
 */

type Forms = readonly (readonly [result: string, form: string])[];

function forms(result: string, lines: string): Forms {
  return lines
    .split(/\n| {2}\| {2}/)
    .map((line) => [result, line.trim()] as const)
    .filter(([, form]) => form !== '');
}

function methods(result: string, receiver: string, names: string, args = ''): Forms {
  return names.split(' ').map((name) => [result, `#{${receiver}}.${name}(${args})`]);
}

const TIME_PARTS = 'getHours getMinutes getSeconds getMilliseconds';
const DATE_PARTS = 'getFullYear getMonth getDate getDayOfMonth getDayOfYear getDayOfWeek';
const FORMATS =
  'dns1123Label dns1123Subdomain dns1035Label qualifiedName dns1123LabelPrefix ' +
  'dns1123SubdomainPrefix dns1035LabelPrefix labelValue uri uuid byte date datetime';

const LOGIC = forms(
  'bool',
  `(#{T} == #{T})  |  (#{T} != #{T})  |  (#{T} == null)  |  (dyn(#{T}) == #{U})
  (#{T} != dyn(#{U}))
  (#{C} < #{C})  |  (#{C} <= #{C})  |  (#{C} > #{C})  |  (#{C} >= #{C})  |  (dyn(#{N}) == #{double})
  (#{N} < #{double})  |  (#{N} >= #{uint})  |  (#{int} > #{N})  |  (dyn(#{N}) in [1, 2, 3])
  (#{bool} && #{bool})  |  (#{bool} || #{bool})  |  !#{bool}  |  bool(#{string})
  (#{T} in #{list<T>})  |  (#{key} in #{map<T>})  |  (#{N} in {1: 0, 2: 0})
  has(#{map<T>}.k)  |  has(#{dyn}.k)  |  has(#{dyn}.k.k)  |  has(#{optional<map<T>>}.k)
  #{list<T>}.all(x, #{bool x:T})  |  #{list<T>}.exists(x, #{bool x:T})
  #{list<T>}.exists_one(x, #{bool x:T})  |  #{list<T>}.existsOne(i, x, #{bool i:int x:T})
  #{list<T>}.all(i, x, #{bool i:int x:T})  |  #{map<T>}.exists(k, y, #{bool k:string y:T})
  {'a': #{T}, 'b': #{T}}.all(k, #{bool k:string})
  ({'a': #{T}, 'b': #{T}} == {'b': #{T}, 'a': #{T}})
  (type(#{T}) == type(#{U}))  |  (type(#{dyn}) == string)  |  (type(#{T}) in [int, int])
  (type(#{ip}) == net.IP)  |  (type(#{T}) != google.protobuf.Duration)  |  #{optional<T>}.hasValue()
  #{string}.matches(#{pattern})  |  matches(#{string}, #{pattern})  |  #{list<C>}.isSorted()
  sets.contains(#{list<T>}, #{list<T>})  |  sets.equivalent(#{list<T>}, #{list<T>})
  sets.intersects(#{list<T>}, #{list<T>})  |  isURL(#{urlText})  |  isQuantity(#{quantityText})
  isIP(#{ipText})  |  isCIDR(#{cidrText})  |  ip.isCanonical(#{ipText})  |  #{quantity}.isInteger()
  isSemver(#{semverText})  |  isSemver(#{semverText}, #{bool})
  #{cidr}.containsIP(#{ip})  |  #{cidr}.containsIP(#{ipText})
  #{cidr}.containsCIDR(#{cidr})  |  #{cidr}.containsCIDR(#{cidrText})
  #{cidr}.isMask()  |  #{list<T>}.includes(#{T})`,
);

const NUMBERS = [
  ...forms(
    'N',
    `(#{N} + #{N})  |  (#{N} - #{N})  |  (#{N} * #{N})  |  (#{N} / #{N})  |  (#{N} % #{N})
    (-#{N})  |  #{list<N>}.sum()`,
  ),
  ...forms(
    'int',
    `size(#{string})  |  #{bytes}.size()  |  #{list<T>}.size()  |  size(#{map<T>})  |  int(#{C})
    int(#{numberText})  |  int(#{double})  |  #{list<T>}.indexOf(#{T})
    #{list<T>}.lastIndexOf(#{T})
    sign(#{quantity})  |  #{quantity}.sign()  |  #{quantity}.asInteger()  |  #{cidr}.prefixLength()
    #{quantity}.compareTo(#{quantity})  |  #{semver}.compareTo(#{semver})  |  #{ip}.family()`,
  ),
  ...methods('int', 'string', 'indexOf lastIndexOf', '#{string}'),
  ...methods('int', 'string', 'indexOf lastIndexOf', '#{string}, #{index}'),
  ...methods('int', 'timestamp', `${TIME_PARTS} ${DATE_PARTS}`),
  ...methods('int', 'timestamp', `${TIME_PARTS} ${DATE_PARTS}`, '#{zone}'),
  ...methods('int', 'duration', TIME_PARTS),
  ...methods('int', 'semver', 'major minor patch'),
  ...forms('uint', 'uint(#{N})  |  uint(#{numberText})'),
  ...forms('double', 'double(#{N})  |  double(#{numberText})  |  #{quantity}.asApproximateFloat()'),
];

const TEXTS = [
  ...forms(
    'string',
    `(#{string} + #{string})  |  string(#{C})  |  string(#{T})  |  string(#{ip})  |  string(#{cidr})
    #{string}.charAt(#{index})  |  #{string}.substring(#{index})  |  strings.quote(#{string})
    #{string}.substring(#{index}, #{index})  |  #{string}.replace(#{string}, #{string})
    #{string}.replace(#{string}, #{string}, #{index})  |  #{string}.find(#{pattern})
    #{list<string>}.join()  |  #{list<string>}.join(#{string})
    '%s and %s%%'.format([#{T}, #{U}])  |  '%s'.format([[#{T}, #{U}]])  |  '%s'.format([type(#{T})])
    '%d %o'.format([#{N}, #{int}])  |  '%b'.format([#{C}])  |  '%x %X'.format([#{C}, #{bytes}])
    '%f %.0f'.format([#{double}, #{double}])  |  '%.2f'.format([#{N}])
    '%f'.format([#{numberText}])
    '%e'.format([#{double}])  |  '%.20e'.format([#{double}])  |  '%s %d'.format(#{list<T>})
    '%s'.format([#{T}, 1])  |  '%z %'.format([#{T}])  |  '%s'.format([#{url}.getQuery()])
    '%s'.format([{#{C}: #{T}, #{N}: #{U}}.size()])  |  '%s'.format([{'b': #{T}, 'a b': 1, 2: 3u}])
    '%s'.format([#{list<T>}.transformMap(i, x, #{U i:int x:T})])
    '%s'.format([#{list<string>}.transformMapEntry(i, x, {x: i})])`,
  ),
  ...methods('string', 'string', 'lowerAscii upperAscii trim'),
  ...methods('string', 'url', 'getScheme getHost getHostname getPort getEscapedPath'),
  ...methods('bool', 'string', 'contains startsWith endsWith', '#{string}'),
  ...forms('bytes', 'bytes(#{string})  |  (#{bytes} + #{bytes})'),
  ...forms(
    'list<string>',
    `#{string}.split(#{string})  |  #{string}.split(#{string}, #{index})
    #{string}.findAll(#{pattern})  |  #{string}.findAll(#{pattern}, #{index})
    #{format}.validate(#{nameText}).orValue([])`,
  ),
];

const CONTAINERS = [
  ...forms(
    'T',
    `(#{bool} ? #{T} : #{T})  |  dyn(#{T})  |  #{list<T>}[#{index}]  |  #{list<T>}[dyn(#{N})]
    #{map<T>}[#{key}]  |  #{map<T>}.k  |  {1: #{T}}[dyn(#{N})]  |  {#{bool}: #{T}}[#{bool}]
    #{optional<T>}.value()  |  #{optional<T>}.orValue(#{T})`,
  ),
  ...methods('C', 'list<C>', 'min max'),
  ...forms(
    'list<T>',
    `(#{list<T>} + #{list<T>})  |  #{list<T>}.filter(x, #{bool x:T})  |  #{list<U>}.map(x, #{T x:U})
    #{list<U>}.map(x, #{bool x:U}, #{T x:U})  |  #{map<U>}.map(k, #{T k:string})
    #{list<U>}.transformList(i, x, #{T i:int x:U})  |  #{map<T>}.transformList(k, y, #{bool y:T}, y)
    [?#{map<T>}.?k, #{T}]  |  [?optional.none().or(#{optional<T>})]
    [?optional.of(#{T}), ?optional.none()]
    #{list<optional<T>>}.unwrapOpt()  |  optional.unwrap(#{list<optional<T>>})`,
  ),
  ...forms(
    'map<T>',
    `{?#{key}: #{map<T>}.?k}  |  {'k': #{T}, ?'k': optional.none()}
    #{map<U>}.transformMap(k, y, #{T y:U})  |  #{map<T>}.transformMap(k, y, #{bool y:T}, y)
    #{map<U>}.transformMapEntry(k, y, {k + 'x': #{T y:U}})`,
  ),
  ...forms(
    'optional<T>',
    `optional.ofNonZeroValue(#{T})  |  #{optional<T>}.or(#{optional<T>})  |  #{dyn}.?k
    #{dyn}[?0]
    #{map<T>}.?k  |  #{map<T>}[?#{key}]  |  #{list<T>}[?#{index}]  |  #{map<map<T>>}.?k.k
    #{optional<list<T>>}[#{index}]  |  #{optional<map<T>>}.k  |  #{list<T>}.first()
    #{list<T>}.last()
    #{optional<U>}.optMap(x, #{T x:U})  |  #{optional<U>}.optFlatMap(x, #{optional<T> x:U})`,
  ),
];

const OPAQUE = [
  ...forms(
    'duration',
    `(#{duration} + #{duration})  |  (#{duration} - #{duration})  |  (#{timestamp} - #{timestamp})
    #{list<duration>}.sum()  |  (-dyn(#{duration}))  |  duration(#{C})`,
  ),
  ...forms(
    'timestamp',
    `(#{timestamp} + #{duration})  |  (#{duration} + #{timestamp})  |  (#{timestamp} - #{duration})
    timestamp(#{int})`,
  ),
  ...methods('quantity', 'quantity', 'add sub', '#{quantity}'),
  ...methods('quantity', 'quantity', 'add sub', '#{int}'),
  ...methods('bool', 'quantity', 'isLessThan isGreaterThan', '#{quantity}'),
  ...methods('bool', 'semver', 'isLessThan isGreaterThan', '#{semver}'),
  ...methods('bool', 'ip', 'isUnspecified isLoopback isGlobalUnicast'),
  ...methods('bool', 'ip', 'isLinkLocalMulticast isLinkLocalUnicast'),
  ...methods('ip', 'cidr', 'ip'),
  ...methods('cidr', 'cidr', 'masked'),
  ...forms('format', 'format.named(#{formatName}).value()'),
];

/** Forms with parts of any depth. */
export const FORMS: Forms = [...LOGIC, ...NUMBERS, ...TEXTS, ...CONTAINERS, ...OPAQUE];

/** The simplest forms of the types that have no literals. */
export const CONSTRUCTORS: Forms = [
  ...forms('list<T>', '[]  |  [#{T}]  |  [#{T}, #{T}]  |  [#{T}, #{T}]  |  [#{T}, #{T}, #{T}]'),
  ...forms('map<T>', "{}  |  {'k': #{T}}  |  {'k': #{T}}  |  {#{key}: #{T}}"),
  ...forms('optional<T>', 'optional.none()  |  optional.of(#{T})  |  optional.of(#{T})'),
  ...forms('dyn', 'dyn(#{T})  |  dyn(null)'),
  ...['duration', 'timestamp', 'quantity', 'url', 'ip', 'cidr', 'semver'].flatMap((type) =>
    forms(type, `${type}(#{${type}Text})`),
  ),
  ...forms('semver', 'semver(#{semverText}, true)'),
  ...FORMATS.split(' ').flatMap((name) => forms('format', `format.${name}()`)),
];

/** Kubernetes accepts these in new expressions from 1.35. */
export const LIST_EXTENSIONS: Forms = [
  ...forms(
    'list<T>',
    `#{list<T>}.slice(#{index}, #{index})  |  #{list<T>}.reverse()  |  #{list<T>}.distinct()
    #{list<list<T>>}.flatten()  |  #{list<list<T>>}.flatten(#{index})
    #{list<T>}.sortBy(x, #{C x:T})`,
  ),
  ...forms('list<C>', '#{list<C>}.sort()'),
  ...forms('list<int>', 'lists.range(#{index})'),
];

const OLD_AND_NEW = `(SELF == OLD)  |  (SELF.object == OLD.object)  |  (SELF.set == OLD.set)
  (SELF.keyed == OLD.keyed)  |  (SELF.free != OLD.free)  |  (SELF.object == SELF.keyed[0])
  has(SELF.absent)  |  has(SELF.nothing)  |  has(OLD.object.n)  |  has(SELF.a__dash__b)
  SELF.nulls.all(x, !has(x.n) || x.n > #{int})  |  SELF.keyed.exists(x, x.name == #{string})`;

/** What reads the object. `SELF` and `OLD` stand for its new and its old `spec`. */
export const READS: Forms = [
  ...forms('bool', OLD_AND_NEW),
  ...forms(
    'int',
    'SELF.absent  |  SELF.object.n  |  SELF.keyed[#{index}].n  |  size(SELF.keyed + OLD.keyed)',
  ),
  ...forms(
    'optional<int>',
    'SELF.?absent  |  SELF.?nothing  |  OLD.?object.n  |  SELF.nulls[0].?n',
  ),
  ...forms('string', 'SELF.namespace  |  SELF.__namespace__  |  SELF.a__dash__b'),
  ...forms('dyn', 'SELF.port  |  OLD.port  |  dyn(SELF.nulls[0])'),
];

/** What only admission expressions have. */
export const ADMISSION_READS: Forms = [
  ...forms(
    'bool',
    `has(object.spec)  |  has(oldObject.spec)  |  (oldObject == null)  |  has(params.data)
    (object.?spec.?int != oldObject.?spec.?int)  |  request.dryRun  |  has(request.subResource)
    (#{string} in request.userInfo.groups)  |  (request.kind == request.resource)  |  request.other
    authorizer.path('/healthz').check(#{key}).allowed()
    authorizer.requestResource.check('get').errored()
    authorizer.group('').resource('pods').subresource('log').namespace('a').name('b').check('get').allowed()
    authorizer.serviceAccount('a', #{key}).group('').resource(#{string}).check('get').allowed()`,
  ),
  ...forms(
    'string',
    `request.operation  |  request.kind.kind  |  request.namespace
    params.?data.?max.orValue('5')
    authorizer.requestResource.fieldSelector('a=b').labelSelector('c').check('list').error()
    authorizer.path('/').check('get').reason()`,
  ),
  ...forms('optional<string>', 'oldObject.?metadata.?labels[?#{key}]  |  object.?kind'),
];

/** What only validations and mutations have. */
export const POLICY_READS: Forms = [
  ...forms('string', 'namespaceObject.metadata.name  |  variables.text'),
  ...forms('int', 'variables.number  |  variables.failing  |  namespaceObject.metadata.generation'),
  ...forms('list<string>', 'variables.texts  |  namespaceObject.spec.finalizers'),
  ...forms('optional<int>', 'variables.maybe'),
];

/** What only mutations have. */
export const MUTATION_READS: Forms = forms('string', 'jsonpatch.escapeKey(#{string})');

/** The variables that {@link POLICY_READS} refers to. */
export const POLICY_VARIABLES = [
  { name: 'text', expression: 'request.operation.lowerAscii()' },
  { name: 'texts', expression: "[variables.text, 'a']" },
  { name: 'number', expression: 'size(variables.texts)' },
  { name: 'failing', expression: '1 / (variables.number - 2)' },
  { name: 'maybe', expression: 'object.?spec.?int' },
] as const;
