/** Admission configurations, with the verdicts of kube-apiserver 1.34 and of keelson. */
import type { JsonObject } from '../../../../apiserver/machinery/object';

/** A file, as its differences from a valid one. */
export interface AdmissionFile {
  readonly root?: JsonObject;
  readonly plugins: readonly JsonObject[];
  /** The content of `other.yaml` beside it. */
  readonly other?: JsonObject;
  /** The optional plugin that the server runs. */
  readonly enabled?: string;
  /** Matches keelson's error. Absent if the file is valid. */
  readonly error?: RegExp;
  /** Matches keelson's only warning. */
  readonly warning?: RegExp;
  /** kube-apiserver starts with it, where keelson fails. */
  readonly isIgnored?: true;
}

const GROUP = 'pod-security.admission.config.k8s.io';

/** A PodSecurityConfiguration with these fields. */
export function podSecurity(fields: JsonObject = {}): JsonObject {
  return { apiVersion: `${GROUP}/v1`, kind: 'PodSecurityConfiguration', ...fields };
}

/** The configuration of EventRateLimit. */
export function eventLimits(...limits: readonly JsonObject[]): JsonObject {
  return { apiVersion: 'eventratelimit.admission.k8s.io/v1alpha1', kind: 'Configuration', limits };
}

/** The text of a file. */
export function admissionText({ root, plugins }: AdmissionFile): string {
  const type = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AdmissionConfiguration' };
  return JSON.stringify({ ...type, plugins, ...root });
}

const name = 'PodSecurity';
const embedded = (fields: JsonObject, error?: RegExp): AdmissionFile => ({
  plugins: [{ name, configuration: podSecurity(fields) }],
  ...(error && { error }),
});
const plain = embedded({});
const QUOTA = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'ResourceQuotaConfiguration' };
const limited = (limit: JsonObject | undefined, error?: RegExp): AdmissionFile => ({
  enabled: 'EventRateLimit',
  plugins: [{ name: 'EventRateLimit', configuration: limit ? eventLimits(limit) : eventLimits() }],
  ...(error && { error }),
});
const LIMIT = { type: 'User', qps: 1, burst: 1 };
const byPath = [{ name, path: 'other.yaml' }];

/** By title. */
export const ADMISSION_FILES: Readonly<Record<string, AdmissionFile>> = {
  'only a type': plain,
  'the older version': { ...plain, root: { apiVersion: 'apiserver.k8s.io/v1alpha1' } },
  v1beta1: embedded({ apiVersion: `${GROUP}/v1beta1` }),
  v1alpha1: embedded({ apiVersion: `${GROUP}/v1alpha1` }),
  'a path': { plugins: byPath, other: podSecurity() },
  'an empty path': { plugins: [{ name, path: '', configuration: podSecurity() }] },
  'empty values': embedded({ defaults: { enforce: '', 'warn-version': '' }, exemptions: null }),
  'a later version': embedded({ defaults: { enforce: 'baseline', 'enforce-version': 'v1.99' } }),
  'no plugins': { plugins: [], warning: /no plugin is configured/ },
  'a wrong version': {
    ...plain,
    root: { apiVersion: 'apiserver.config.k8s.io/v1alpha1' },
    error: /apiVersion: Unsupported value/,
  },
  'no wrapper': {
    ...plain,
    root: { ...podSecurity(), plugins: undefined },
    error: /is a PodSecurityConfiguration. Pass an AdmissionConfiguration/,
  },
  'an unknown field': { ...plain, root: { owner: 'a' }, error: /unknown field "owner"/ },
  'an unknown field of a plugin': {
    plugins: [{ name, config: podSecurity() }],
    error: /unknown field "plugins\[0\].config"/,
  },
  'a missing path': { plugins: [{ name, path: 'none.yaml' }], error: /none.yaml: ENOENT/ },
  'a mistake behind a path': {
    plugins: byPath,
    other: podSecurity({ default: {} }),
    error: /other.yaml: unknown field "default"/,
  },
  v2: embedded({ apiVersion: `${GROUP}/v2` }, /configuration.apiVersion: Unsupported value/),
  'no kind': embedded({ kind: undefined }, /configuration.kind: Required value/),
  'a misspelled mode': embedded({ defaults: { enforced: 'baseline' } }, /defaults.enforced"/),
  'a wrong level': embedded({ defaults: { warn: 'Baseline' } }, /warn: Unsupported value/),
  'a version without v': embedded({ defaults: { 'audit-version': '1.30' } }, /"latest" or "v1.x"/),
  'a number as version': embedded({ defaults: { 'audit-version': 1.3 } }, /must be a string/),
  'a pattern': embedded({ exemptions: { namespaces: ['kube-*'] } }, /namespaces\[0\]: Invalid/),
  'a wrong class': embedded({ exemptions: { runtimeClasses: ['A'] } }, /Classes\[0\]: Invalid/),
  'an empty user': embedded({ exemptions: { usernames: [''] } }, /usernames\[0\]: Required/),
  'a repeated user': embedded({ exemptions: { usernames: ['a', 'a'] } }, /\[1\]: Duplicate/),
  'no list': embedded({ exemptions: { namespaces: 'a' } }, /must be a list/),
  'no configuration': { plugins: [{ name }], warning: /no plugin is configured/ },
  'a path and a configuration': {
    plugins: [{ name, path: 'other.yaml', configuration: podSecurity() }],
    warning: /path has no effect beside configuration/,
  },
  'two entries': {
    plugins: [...plain.plugins, { name, path: 'none.yaml' }],
    warning: /plugins\[1\].name: .* the first one counts/,
  },
  'a misspelled plugin': {
    plugins: [{ name: 'podSecurity', path: 'other.yaml' }],
    error: /"podSecurity": would leave pods unchecked. Did you mean "PodSecurity"/,
    isIgnored: true,
  },
  'its configuration under another name': {
    plugins: [{ name: 'PodSecurityPolicy', configuration: podSecurity() }],
    error: /"PodSecurityPolicy": would leave pods unchecked/,
    isIgnored: true,
  },
  'a misspelled plugin beside the right one': {
    plugins: [{ name: 'podSecurity', configuration: podSecurity() }, ...plain.plugins],
    warning: /"podSecurity" has no effect/,
  },
  'a plugin that is not enabled': {
    plugins: [{ name: 'EventRateLimit', path: 'none.yaml' }, ...plain.plugins],
    warning: /plugins\[0\].name: the entry "EventRateLimit" has no effect/,
  },
  'a running plugin without a configuration': {
    plugins: [...plain.plugins, { name: 'ResourceQuota' }],
    warning: /"ResourceQuota" has no effect/,
  },
  'quotas with their defaults': { plugins: [{ name: 'ResourceQuota', configuration: QUOTA }] },
  'quotas with limited resources': {
    plugins: [
      {
        name: 'ResourceQuota',
        configuration: { ...QUOTA, limitedResources: [{ resource: 'pods', matchContains: ['a'] }] },
      },
    ],
    error: /limitedResources is not supported/,
    isIgnored: true,
  },
  'a configuration for webhooks': {
    plugins: [
      {
        name: 'MutatingAdmissionWebhook',
        configuration: {
          ...QUOTA,
          kind: 'WebhookAdmissionConfiguration',
          kubeConfigFile: '/dev/null',
        },
      },
    ],
    error: /"MutatingAdmissionWebhook": keelson cannot configure this plugin/,
    isIgnored: true,
  },
  'a limit of Events': limited(LIMIT),
  'a cache size for the server': limited({ ...LIMIT, type: 'Server', cacheSize: -1 }),
  'no limits': limited(undefined, /limits: Required value/),
  'a wrong type of limit': limited({ ...LIMIT, type: 'user' }, /type: Unsupported value/),
  'no burst': limited({ ...LIMIT, burst: undefined }, /burst: Invalid value: 0/),
  'a fraction as rate': limited({ ...LIMIT, qps: 0.5 }, /qps: Invalid value: 0.5/),
  'a negative cache size': limited({ ...LIMIT, cacheSize: -1 }, /cacheSize: Invalid value/),
  'a misspelled EventRateLimit': {
    enabled: 'EventRateLimit',
    plugins: [{ name: 'EventRateLimits', configuration: eventLimits(LIMIT) }],
    error: /would leave Events unlimited/,
  },
};
