/** Webhook configurations (k8s: admissionregistration/validation, apiserver/util/webhook). */
import { invalidField, requiredField, type FieldError } from '../../../machinery/field-error';
import { listAt, textAt } from '../../../machinery/fields';
import { dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import {
  all,
  distinct,
  each,
  fields,
  invalidIfSet,
  misplaced,
  number,
  object,
  oneOf,
  optional,
  required,
  requiredPointer,
  text,
  untilError,
  type Check,
} from '../validation/check';
import { dns1035Label } from '../validation/formats';
import { listThat, repeats } from '../validation/lists';
import { withExpressions, type WriteEnvironment } from './admission-expressions';
import {
  admissionConfiguration,
  matchConditions,
  matchDefaults,
  matchSelectors,
  operationRule,
} from './admission-matching';

const fullName = text((name) => {
  const problems = dnsSubdomainProblems(name);
  if (problems.length > 0) return [problems.join(',')];
  const detail = 'should be a domain with at least three segments separated by dots';
  return name.split('.').length < 3 ? [detail] : [];
});

const URL_FORM = 'desired format: https://host[/path]';

/** RFC 3986's parts. `URL` would reject the relative references that Go parses. */
const URL_PARTS =
  /^(?:([a-z][a-z\d+.-]*):)?(?:\/\/(?:([^/?#]*)@)?([^/?#]*))?([^?#]*)\??([^#]*)#?(.*)$/is;

const url = optional((value, at) => {
  const [, scheme = '', user, host = '', path = '', query = '', fragment = ''] =
    URL_PARTS.exec(textAt(value)) ?? [];
  const isHostValid = /^(\[.*\]|[^\s:[\\^`{|}]*)(:\d*)?$/.test(host);
  if (!isHostValid || /%(?![\da-f]{2})|\p{Cc}/iu.test(host + path + fragment)) {
    return [
      requiredField(at, `url must be a valid URL: cannot parse "${textAt(value)}"; ${URL_FORM}`),
    ];
  }
  const errors: FieldError[] = [];
  if (scheme.toLowerCase() !== 'https') {
    errors.push(invalidField(at, scheme, `'https' is the only allowed URL scheme; ${URL_FORM}`));
  }
  if (host === '') errors.push(invalidField(at, host, `host must be specified; ${URL_FORM}`));
  if (user !== undefined) {
    errors.push(invalidField(at, user, 'user information is not permitted in the URL'));
  }
  if (fragment !== '') {
    errors.push(invalidField(at, fragment, 'fragments are not permitted in the URL'));
  }
  if (query !== '') {
    errors.push(invalidField(at, query, 'query parameters are not permitted in the URL'));
  }
  return errors;
});

const servicePath = text((path) => {
  if (path === '' || path === '/') return [];
  const problems = path
    .slice(1)
    .replace(/\/$/, '')
    .split('/')
    .flatMap((segment, i) =>
      segment === ''
        ? [`segment[${i}] may not be empty`]
        : dnsSubdomainProblems(segment).map((problem) => `segment[${i}]: ${problem}`),
    );
  return path.startsWith('/') ? problems : ["must start with a '/'", ...problems];
});

/** The port of a Service that the API server calls. */
export const servicePort = number(
  (port) => port >= 1 && port <= 65_535,
  'port is not valid: must be between 1 and 65535, inclusive',
);

const service = all(
  // k8s reports each of these two under the other's name.
  misplaced('namespace', required(), 'name'),
  misplaced('name', required(), 'namespace'),
  fields({ port: servicePort, path: servicePath }),
);

/** Validates a webhook's `clientConfig`: exactly one of a URL or a Service. */
export const clientConfig: Check = untilError(
  object((config, at) =>
    (config['url'] === undefined) === (config['service'] === undefined)
      ? [requiredField(at, 'exactly one of url or service is required')]
      : [],
  ),
  fields({ url, service }),
);

/** The versions of a review that a webhook understands. */
export const reviewVersions = all(
  repeats((version) => version, invalidIfSet('duplicate version')),
  each(dns1035Label),
  listThat(
    (versions) => versions.includes('v1') || versions.includes('v1beta1'),
    'must include at least one of v1, v1beta1',
  ),
);

const webhook = (environment: WriteEnvironment): Check =>
  all(
    fields({
      name: required(fullName),
      rules: each(operationRule),
      failurePolicy: oneOf('Fail', 'Ignore'),
      sideEffects: all(
        requiredPointer('must specify one of None, NoneOnDryRun'),
        oneOf('None', 'NoneOnDryRun'),
      ),
      timeoutSeconds: number(
        (seconds) => seconds >= 1 && seconds <= 30,
        'the timeout value must be between 1 and 30 seconds',
      ),
    }),
    matchSelectors,
    fields({
      reinvocationPolicy: oneOf('IfNeeded', 'Never'),
      clientConfig,
      matchConditions: matchConditions(environment),
      admissionReviewVersions: required(reviewVersions, 'must specify one of v1, v1beta1'),
    }),
  );

/** A Service is called on port 443 by default. */
export const servicePortDefault = fill.inside('service', fill.absent({ port: 443 }));

const webhookDefaults = fill.all(
  fill.absent({ failurePolicy: 'Fail', timeoutSeconds: 10 }),
  matchDefaults,
  fill.inside('clientConfig', servicePortDefault),
);

/** Describes ValidatingWebhookConfigurations. */
export const validatingWebhookKind: GatedKind = (gates) => ({
  ...admissionConfiguration(gates),
  kind: 'ValidatingWebhookConfiguration',
  generationFields: ['webhooks'],
  exactFields: ['webhooks'],
  defaults: fill.each('webhooks', webhookDefaults),
  validate: withExpressions(gates, (write) =>
    fields({ webhooks: all(each(webhook(write)), distinct('name')) }),
  ),
  printer: printer([column('Webhooks', 'integer')], (object) => [
    listAt(object, 'webhooks').length,
  ]),
});

/** The rules of validating webhooks, plus a default `reinvocationPolicy`. */
export const mutatingWebhookKind: GatedKind = (gates) => ({
  ...validatingWebhookKind(gates),
  kind: 'MutatingWebhookConfiguration',
  defaults: fill.each('webhooks', webhookDefaults, fill.absent({ reinvocationPolicy: 'Never' })),
});
