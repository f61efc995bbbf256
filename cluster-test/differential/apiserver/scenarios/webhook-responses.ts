/** What a webhook can respond with, well-formed or not, under both failure policies. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { forbidden } from '../../../../apiserver/machinery/status';
import {
  adding,
  patchFields,
  responding,
} from '../../../../apiserver/test-support/admission-webhooks';
import type { WebhookHandler } from '../../../../apiserver/test-support/webhook-server';
import type { Suite } from '../cases/case';
import { CONFIG_MAPS, install, labelled, only, post, webhook } from './steps';

/** A handler, what the client gets with `failurePolicy: Fail`, and fields of the webhook. */
type Row = readonly [handler: WebhookHandler, expected: RegExp, fields?: JsonObject];
type Rows = Readonly<Record<string, Row>>;

function raw(code: number, body = '', headers: Record<string, string> = {}): WebhookHandler {
  return (_, response) => response.writeHead(code, headers).end(body);
}

const denying = (status?: JsonObject): WebhookHandler => responding({ allowed: false, status });
const patching = (operation: JsonObject): WebhookHandler => responding(patchFields(operation));
const rawPatch = (text: string): WebhookHandler =>
  responding({ patchType: 'JSONPatch', patch: btoa(text) });
const ADD = { op: 'add', path: '/data', value: { a: 'b' } };
const BETA = { admissionReviewVersions: ['v9', 'v1beta1', 'v1'] };
const trusting = (caBundle: string): JsonObject => ({
  clientConfig: { url: '$WEBHOOK//allow', caBundle },
});

/** Failures that `failurePolicy: Ignore` ignores. */
const FAILURES: Rows = {
  hang: [() => undefined, /timeout=1s": context deadline exceeded/, { timeoutSeconds: 1 }],
  reset: [(_, response) => response.destroy(), /: EOF/],
  truncated: [(_, response) => response.write('{', () => response.destroy()), /unexpected EOF/],
  'redirect-loop': [raw(307, '', { location: '/redirect-loop' }), /stopped after 10 redirects/],
  'redirect-get': [raw(302, '', { location: '/absent' }), /could not find the requested resource/],
  untrusted: [responding(), /certificate signed by unknown authority/, trusting('')],
  'bad-bundle': [responding(), /could not get REST client: unable to load root/, trusting('Cg==')],
  'code-403': [raw(403, 'go away'), /failed to call webhook: go away/],
  status: [
    raw(403, JSON.stringify(forbidden({ group: '', resource: '' }, '', 'no').status)),
    /failed to call webhook: forbidden: no/,
  ],
  'code-418': [raw(418), /status code 418/],
  'code-500': [raw(500, '{}', { 'content-type': 'application/json' }), /\("unknown"\)/],
  'retry-after': [raw(429, '', { 'retry-after': '0' }), /too many requests(.*?"POST"){11}/],
  empty: [raw(200), /0-length response/],
  text: [raw(200, 'OK'), /cannot unmarshal string/],
  'broken-json': [raw(200, '{"a":}'), /json parse error: invalid character/],
  list: [raw(200, '[]'), /cannot unmarshal array/],
  'no-response': [raw(200, '{}'), /webhook response was absent/],
  'wrong-uid': [responding({ uid: 'other' }), /expected response.uid=".{36}", got "other"/],
  'no-kind': [responding({}, { kind: undefined, apiVersion: undefined }), /got \/, Kind=/],
  'wrong-version': [responding({}, { apiVersion: 'admission.k8s.io/v1beta1' }), /v1beta1/],
  'wrong-type': [responding({ allowed: 'true' }), /response.allowed of type bool/],
  'wrong-warning': [responding({ warnings: [1] }), /response.warnings of type string/],
  'no-base64': [responding({ patchType: 'JSONPatch', patch: '[{}]' }), /illegal base64/],
  'no-patch': [responding({ patchType: 'JSONPatch' }), /patchType but not response.patch/],
  'no-patch-type': [responding({ patch: btoa('[]') }), /patch but not response.patchType/],
  'merge-patch': [responding({ ...patchFields(ADD), patchType: 'Merge' }), /unsupported patch/],
  'patch-not-json': [rawPatch('[{'), /undecodable patch/],
  'patch-not-list': [rawPatch('{}'), /undecodable patch/],
};

/** Responses whose effect does not depend on the failure policy. */
const VERDICTS: Rows = {
  allow: [responding({ warnings: ['one', 'one', '', 'two'] }), /^201.* 299 - "one" 299 - "two" /],
  leaf: [responding(), /^201.*"url":"\/allow\?timeout=10s"/, trusting('$LEAF_BUNDLE')],
  redirect: [raw(307, '', { location: '/deny' }), /^400.*denied the request/],
  deny: [denying(), /^400.*denied the request without explanation/],
  'deny-reason': [denying({ reason: 'Nope', code: 200 }), /^400.*denied the request: Nope/],
  'deny-warning': [responding({ allowed: undefined, warnings: ['why'] }), /^400.*299 - "why"/],
  'deny-details': [
    denying({
      code: 422,
      reason: 'Invalid',
      message: 'too big',
      details: { name: 'n', other: 1, causes: [{ field: 'data', message: 'big' }] },
    }),
    /^422.*request: too big","reason":"Invalid","details":\{"name":"n","causes"/,
  ],
  beta: [responding({ ...patchFields(ADD), uid: '', patchType: undefined }), /^201.*"a":"b"/, BETA],
  'byte-list': [
    responding({ patchType: 'JSONPatch', patch: [...Buffer.from(JSON.stringify([ADD]))] }),
    /^201.*"a":"b"/,
  ],
  'null-patch': [rawPatch('null'), /^201/],
  'unknown-field': [adding('/surplus', 1), /^201(?!.*surplus)/],
  invalid: [adding('/data', { 'bad key': '' }), /^422/],
  'field-type': [adding('/data', 1), /^500.*cannot unmarshal number/],
  rename: [adding('/metadata/name', 'renamed'), /^201.*"name":"renamed"/],
  move: [adding('/metadata/namespace', 'default'), /^400.*namespace of the provided object/],
  'other-kind': [adding('/kind', 'Secret'), /^500/],
  'no-metadata': [patching({ op: 'remove', path: '/metadata' }), /^422/],
  managers: [adding('/metadata/managedFields', [{ manager: 'x' }]), /^201.*in an invalid state/],
  'add-missing': [adding('/data/a', 'b'), /^500.*doc is missing path: "\/data\/a": missing value/],
  'remove-missing': [patching({ op: 'remove', path: '/data' }), /^500.*nonexistent key: data/],
  'replace-missing': [patching({ op: 'replace', path: '/a/b', value: 1 }), /^500.*missing path/],
  'remove-unset': [patching({ op: 'remove', path: '/metadata/uid' }), /^500.*nonexistent key: uid/],
  'no-slash': [adding('data', {}), /^500.*doc is missing path: "data"/],
  'failed-test': [patching({ op: 'test', path: '/kind', value: 1 }), /^500.*test failed/],
  'unknown-op': [patching({ op: 'mix', path: '/kind' }), /^500.*Unexpected kind: mix/],
};

const VALIDATING: Rows = {
  deny: [denying({ code: 403, message: 'no' }), /^403.*"deny.example.com" denied the request: no/],
  dead: [raw(503), /^500.*failed calling webhook "dead.example.com"/],
  ignored: [raw(503), /^201/, { failurePolicy: 'Ignore' }],
  patch: [patching(ADD), /^500.*validating webhook may not return response.patch/],
  'beta-patch': [patching(ADD), /^201(?!.*"data")/, BETA],
};

function suiteOf(
  title: string,
  type: 'mutating' | 'validating',
  failurePolicy: string,
  rows: Rows,
): Suite {
  const entries = Object.entries(rows);
  const isIgnored = rows === FAILURES && failurePolicy === 'Ignore';
  return {
    name: title,
    exactWording: true,
    webhooks: Object.fromEntries(entries.map(([name, [handler]]) => [`/${name}`, handler])),
    setup: install(
      type,
      entries.map(([name, [, , own]]) => webhook(name, { failurePolicy, ...only(name), ...own })),
    ),
    cases: entries.map(([name, [, expected]]) => ({
      name: `${title}: ${name}`,
      steps: [
        post(CONFIG_MAPS, labelled(name), isIgnored ? /^201/ : expected),
        {
          method: 'GET',
          path: `${CONFIG_MAPS}/${name}`,
          expect: isIgnored || expected.source.startsWith('^201') ? [] : [/^404/],
        },
      ],
    })),
  };
}

export const WEBHOOK_RESPONSE_SUITES: readonly Suite[] = [
  suiteOf('admission failures', 'mutating', 'Fail', FAILURES),
  suiteOf('admission failures ignored', 'mutating', 'Ignore', FAILURES),
  suiteOf('admission verdicts', 'mutating', 'Ignore', VERDICTS),
  suiteOf('admission validation', 'validating', 'Fail', VALIDATING),
];
