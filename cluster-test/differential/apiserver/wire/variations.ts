/** The ways in which a valid request is varied: method, path, parameters and media types. */
import { PROTOBUF_TYPE } from '../../../../apiserver/schema';
import type { Random } from '../../../../base/ports/random';
import { FIRST_VERSION, NAME, OWN, type Draft } from './targets';

type Variation = (draft: Draft, random: Random) => Partial<Draft>;

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];

const SUFFIXES = ['/', '//', `/${NAME}`, '/new-$NS', '/status', '/scale', '/log', '/x', '/x/y/z'];
const NAMES = ['absent', 'A', '%61-$NS', 'a%2Fb', 'a%25b', 'a%20b', 'a:b', '%C3%A9', '.', '..', ''];
const SCOPES = [
  '',
  OWN,
  '/namespaces/absent',
  '/namespaces/',
  '/namespaces/A_',
  '/namespaces/a%25',
];

const PATHS: readonly Variation[] = [
  ({ rest }, random) => ({ rest: rest + random.pick(SUFFIXES) }),
  ({ rest }, random) => ({ rest: rest + random.pick(SUFFIXES) }),
  ({ rest }, random) => ({ rest: rest.replace(NAME, random.pick(NAMES)) }),
  ({ rest }) => ({ rest: rest.replace(/(?<=.)\/[^/]*$/, '') }),
  ({ rest }, random) => ({ rest: rest.replace(/s\b/, random.pick(['', 'S'])) }),
  ({ rest }, random) => (rest === '' ? {} : { scope: random.pick(SCOPES) }),
  ({ root, rest }) => (rest === '' ? {} : { root: `${root}/watch` }),
  ({ root }, random) => ({ root: random.pick([`/${root}`, `${root}/`, `${root}beta9`]) }),
];

type Parameters = Readonly<Record<string, readonly string[]>>;

const BOOLEANS = ['true', 'false', '1', '0', 'False', 'f', 'no', ''];

const COMMON: Parameters = {
  pretty: BOOLEANS,
  timeout: ['30s', '0', '30', 'x', ''],
  includeObject: ['None', 'Metadata', 'Object', 'object', ''],
  unknown: ['1', '%zz', 'a;b'],
};

const READING: Parameters = {
  watch: BOOLEANS,
  export: BOOLEANS,
  allowWatchBookmarks: BOOLEANS,
  sendInitialEvents: [
    'true',
    'false&resourceVersionMatch=NotOlderThan',
    'true&resourceVersionMatch=NotOlderThan',
    'true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true',
  ],
  resourceVersion: ['0', '', 'x', '-1', FIRST_VERSION],
  resourceVersionMatch: [
    'Exact',
    'NotOlderThan',
    'x',
    '',
    `Exact&resourceVersion=${FIRST_VERSION}`,
  ],
  limit: ['1', '0', '-1', '%2B1', '1.5', 'x', '', '9223372036854775807', '9223372036854775808'],
  continue: ['', 'x', 'e30'],
  timeoutSeconds: ['x', '1s', ''],
  labelSelector: ['last', '!last', 'none', 'a+in+(', 'a%3D%3D%3D'].map((x) => `suite%3D$NS,${x}`),
  fieldSelector: [
    ...[`%3D${NAME}`, `==${NAME}`, `!=${NAME}`, '=absent', '=', '=a/b', ''].map(
      (test) => `metadata.name${test}`,
    ),
    'metadata.namespace=$NS',
    'metadata.namespace=other',
    'spec.none=a',
    ',',
    '',
  ],
};

const WRITING: Parameters = {
  dryRun: ['All', 'all', 'true', ''],
  fieldManager: ['b', '', 'a+b', '%0A', '%C3%A9'.repeat(65)],
  fieldValidation: ['Strict', 'Warn', 'Ignore', 'strict', ''],
  force: BOOLEANS,
};

const DELETING: Parameters = {
  gracePeriodSeconds: ['0', '5', '-1', 'x', ''],
  propagationPolicy: ['Orphan', 'Foreground', 'Background', 'orphan', ''],
  orphanDependents: BOOLEANS,
  uid: ['other', ''],
  resourceVersion: ['0', FIRST_VERSION],
};

/** Prefers the parameters that the method reads. Of a repeated one, the first counts. */
const parameter: Variation = ({ method, query }, random) => {
  const own = { GET: READING, DELETE: DELETING }[method] ?? WRITING;
  const table = random.pick([own, own, own, own, COMMON, READING, WRITING]);
  const [name, values] = random.pick(Object.entries(table));
  return { query: [`${name}=${random.pick(values)}`, ...query] };
};

const SERVED_TYPES = ['application/json', 'application/json', 'application/yaml', PROTOBUF_TYPE];
const OTHER_TYPES = [
  '*/*',
  'application/*',
  'Application/JSON',
  'application/cbor',
  'text/plain',
  '',
];

const FORMS = ['Table', 'Table', 'PartialObjectMetadata', 'PartialObjectMetadataList'].flatMap(
  (kind) => ['v1', 'v1', 'v1beta1'].map((version) => `;as=${kind};v=${version};g=meta.k8s.io`),
);

const OTHER_FORMS = [
  ';as=Table',
  ';v=v1',
  ';as=Table;v=v2;g=meta.k8s.io',
  ';as="Table";v=v1;g=meta.k8s.io',
  '; as=Table; v=v1; g=meta.k8s.io',
  ';stream=watch',
  ';stream=x',
  ';sv=v1',
  ';pretty=1',
  ';charset=utf-8',
  ';q=0.5',
  ';q=0',
  ';q=x',
];

const accept: Variation = ({ headers }, random) => {
  const clauses = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => {
    const types = random.pick([SERVED_TYPES, SERVED_TYPES, SERVED_TYPES, OTHER_TYPES]);
    return random.pick(types) + random.pick(random.pick([[''], FORMS, FORMS, OTHER_FORMS]));
  });
  return { headers: { ...headers, accept: clauses.join(random.pick([',', ', '])).trim() } };
};

const CONTENT_TYPES = [
  ...SERVED_TYPES,
  ...OTHER_TYPES,
  'application/x-www-form-urlencoded',
  ...[
    'merge-patch+json',
    'json-patch+json',
    'strategic-merge-patch+json',
    'apply-patch+yaml',
    'apply-patch+json',
  ].map((name) => `application/${name}`),
];

const contentType: Variation = ({ headers }, random) => {
  const own = headers['content-type'] ?? 'application/json';
  const endings = ['; charset=utf-8', ';charset="UTF-8"', ';', ';x', ' ;a=b', `, ${own}`];
  const spellings = [own.toUpperCase(), ...endings.map((ending) => own + ending)];
  const type = random.pick(random.pick([CONTENT_TYPES, spellings]));
  return { headers: { ...headers, 'content-type': type } };
};

const encoding: Variation = ({ headers, body }, random) => {
  if (body === undefined) return {};
  return random.pick<Partial<Draft>>([
    { encoding: 'yaml', headers: { 'content-type': 'application/yaml', ...headers } },
    { encoding: 'protobuf', headers: { 'content-type': PROTOBUF_TYPE, ...headers } },
    { encoding: 'yaml' },
    { body: '' },
  ]);
};

const method: Variation = (_, random) => ({ method: random.pick(METHODS) });
const path: Variation = (draft, random) => random.pick(PATHS)(draft, random);

/** The 403 shows which resource and name the authorizer was asked about. */
const user: Variation = ({ headers }) => ({
  headers: { ...headers, authorization: 'Bearer alice' },
});

/** Repeated entries are drawn more often. */
export const VARIATIONS: readonly Variation[] = [
  method,
  path,
  path,
  contentType,
  encoding,
  user,
  parameter,
  parameter,
  parameter,
  parameter,
  accept,
  accept,
  accept,
];
