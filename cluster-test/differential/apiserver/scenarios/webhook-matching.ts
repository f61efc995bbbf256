/** Which writes reach an admission webhook, and how its Service is found. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import {
  ADMISSION_API,
  responding,
  ruleFor,
} from '../../../../apiserver/test-support/admission-webhooks';
import type { Suite } from '../cases/case';
import {
  casesOf,
  CONFIG_MAPS,
  install,
  labelled,
  NO_CALLS,
  only,
  patch,
  post,
  webhook,
  webhookService,
} from './steps';

const CALLED = /^20.*AdmissionReview/;
const SKIPPED = /^20.* \[\]$/;
const FAILING = 'object.absent == 1';
const CHECK = "authorizer.requestResource.check('get').allowed()";
const ACCOUNT = "authorizer.serviceAccount('kube-system', 'namespace-controller')";

const rule = (fields: JsonObject): JsonObject => ({ rules: [ruleFor('configmaps', fields)] });
const conditions = (...expressions: string[]): JsonObject => ({
  matchConditions: expressions.map((expression, i) => ({ name: `c${i}`, expression })),
});
const service = (name: string, port = 443): JsonObject => ({
  clientConfig: { service: { namespace: '$NS', name, port }, caBundle: '$CA_BUNDLE' },
});

/** Fields of a webhook, and the outcome of creating a ConfigMap. */
const ROWS: Readonly<Record<string, readonly [JsonObject, RegExp]>> = {
  'no-rules': [{ rules: [] }, SKIPPED],
  operation: [rule({ operations: ['UPDATE'] }), SKIPPED],
  group: [rule({ apiGroups: ['apps'] }), SKIPPED],
  version: [rule({ apiVersions: ['v2'] }), SKIPPED],
  scope: [rule({ scope: 'Cluster' }), SKIPPED],
  subresource: [rule({ resources: ['*/status'] }), SKIPPED],
  'any-subresource': [rule({ resources: ['configmaps/*'] }), CALLED],
  namespace: [{ namespaceSelector: { matchLabels: { absent: 'label' } } }, SKIPPED],
  met: [conditions("object.metadata.name == 'met'", 'oldObject == null'), CALLED],
  unmet: [conditions(FAILING, 'false'), SKIPPED],
  errors: [conditions(FAILING, 'object.other == 1'), /^403.*forbidden: \[expression .*no such key/],
  'error-ignored': [{ ...conditions(FAILING), failurePolicy: 'Ignore' }, SKIPPED],
  request: [
    conditions("!has(request.subResource) && request.options.kind == 'CreateOptions'"),
    CALLED,
  ],
  authorized: [conditions(CHECK, "!authorizer.path('/x').check('get').errored()"), CALLED],
  account: [
    conditions(
      `${ACCOUNT}.group('').resource('pods').namespace('a').name('b').check('delete').allowed()`,
      `${ACCOUNT}.group('').resource('pods').labelSelector('a').check('list').reason().startsWith('RBAC')`,
    ),
    CALLED,
  ],
  unauthorized: [
    conditions(`${ACCOUNT}.group('').resource('pods').check('create').allowed()`),
    SKIPPED,
  ],
  'empty-path': [
    conditions("authorizer.path('').check('get').allowed()"),
    /path must not be empty/,
  ],
  'three-checks': [conditions([CHECK, CHECK, CHECK].join(' && ')), /^403.*cost limit exceeded/],
  'eight-checks': [conditions(...Array<string>(8).fill(CHECK)), /^403.*out of cost budget/],
  service: [service('webhook'), CALLED],
  'service-name': [service('alias'), /^500.*certificate is valid for webhook\./],
  'service-port': [service('webhook', 8443), /^500.*no service port 8443.*--service-address/],
  'service-absent': [service('absent'), /^500.*service "absent" not found.*--service-address/],
};

const matching: Suite = {
  name: 'admission matching',
  exactWording: true,
  webhooks: { '*': responding() },
  setup: [
    ...webhookService(),
    ...webhookService('alias'),
    ...install('validating', [
      ...Object.entries(ROWS).map(([name, [own]]) => webhook(name, { ...only(name), ...own })),
      webhook('any', { ...only('any'), rules: [ruleFor('*')] }),
    ]),
  ],
  cases: casesOf('admission matching', {
    ...Object.fromEntries(
      Object.entries(ROWS).map(([name, [, seen]]) => [
        name,
        [post(CONFIG_MAPS, labelled(name), seen)],
      ]),
    ),
    'old labels': [
      post(CONFIG_MAPS, labelled('any'), CALLED),
      patch(`${CONFIG_MAPS}/any`, { metadata: { labels: null } }, CALLED),
      patch(`${CONFIG_MAPS}/any`, { data: { a: 'b' } }, SKIPPED),
    ],
    'cluster scope': [
      post('/apis/rbac.authorization.k8s.io/v1/clusterroles?dryRun=All', labelled('any'), CALLED),
      post('/api/v1/namespaces?dryRun=All', labelled('any'), SKIPPED),
    ],
    configurations: [
      post(`${ADMISSION_API}/mutatingwebhookconfigurations`, labelled('any'), NO_CALLS),
    ],
  }),
};

export const WEBHOOK_MATCHING_SUITES: readonly Suite[] = [matching];
