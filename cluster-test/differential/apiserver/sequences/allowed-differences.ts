/** Every way in which a test server may differ from kube-apiserver in a sequence. */
import type { AllowedDifference } from '../compare';

/** `caseName` matches the sample's name and the description of the step. */
interface SequenceAllowance extends AllowedDifference {
  /** Applies only to a step that removes the object. */
  readonly isOnRemoval?: boolean;
  /** Matches the steps so far: a line for each, with kube-apiserver's code and `stored` if it wrote. */
  readonly history?: RegExp;
}

const EMPTY_METADATA = String.raw`apply.* metadata\.\S+ (null|dropped|\[\]|\{\}|""|\{"a":null\})`;

/** Matches a history in which this was the last write that was stored before the present step. */
function lastStored(step: string): RegExp {
  return new RegExp(`${step} stored(\\n.*(?<! stored))*\\n.*$`);
}

/** kube-apiserver has a new revision and its event, and keelson has not. */
const ONLY_THE_REVISION = {
  aspects: ['body', 'events', 'audit'],
  at: /\.metadata\.resourceVersion$|^\[0\]$/,
  keelson: /^("<revision|\(absent\))/,
} as const;

export const ALLOWED_IN_SEQUENCES: readonly SequenceAllowance[] = [
  {
    reason: 'kube-apiserver panics, and keelson rejects the request',
    caseName: /./,
    aspects: ['code'],
    at: /^4\d\d for 500/,
    reference: /the stream was reset/,
  },
  {
    reason: 'both reject a strategic patch that cannot be merged, kube-apiserver with a bare 500',
    caseName: /: strategic/,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /^(list element types are not identical|unable to find api field in struct Raw)/,
  },
  {
    reason: 'both reject an unknown schema type; its follow-on errors in defaults and rules differ',
    caseName: /crd: .*\.type /,
    aspects: ['causes'],
    at: /\.(default (Type)?Invalid|x-kubernetes-validations InternalError)/,
  },
  {
    reason:
      'an idle write is stored once there, if the stored bytes lack a default or a conversion',
    caseName: /^pvc/,
    history: lastStored(' 201'),
    ...ONLY_THE_REVISION,
  },
  {
    reason:
      'an idle write is stored once there, if the stored bytes lack a default or a conversion',
    caseName: /^horizontalpodautoscaler-v1/,
    history: /\/status.* 200 stored\n/,
    ...ONLY_THE_REVISION,
  },
  {
    reason: 'an idle write is stored once there, after an apply that stored empty metadata',
    caseName: /^(widget|gadget|crate|barrel)/,
    history: lastStored(`${EMPTY_METADATA}.*`),
    ...ONLY_THE_REVISION,
  },
  {
    reason: 'a Service that /status has created has no addresses, which later requests allocate',
    caseName: /^service(?!account|cidr)/,
    history: /^(update|apply) \/status.* 201 stored$/m,
    aspects: ['code', 'body', 'events', 'audit'],
    at: /clusterIP|ipFamil|nodePort|NodePort|resourceVersion$|^\[0\]$/,
  },
  {
    reason:
      'an object that an update removes is shown there with its empty fields as they were sent',
    caseName: /./,
    aspects: ['body'],
    keelson: /^(null|\(absent\))$/,
    reference: /^(null|\[\]|\{\}|"")$/,
    isOnRemoval: true,
  },
  {
    reason: 'a second apply of a list item that has no field at all removes it there',
    caseName: /: apply .*\.\d+ empty/,
    aspects: ['body', 'events'],
    history: /^apply .*\.\d+ empty.* stored\n/m,
    at: /conditions$|resourceVersion$|\.time$|^\[0\]$/,
  },
  {
    reason: 'of several bindings that allow a request, kube-apiserver names any',
    caseName: /accessreview/,
    aspects: ['body'],
    at: /^\.status\.reason$/,
    keelson: /^"RBAC: allowed by/,
    reference: /^"RBAC: allowed by/,
  },
  {
    reason: 'the audit log shows null bytes as empty',
    caseName: /data\.\S+ null/i,
    aspects: ['audit'],
    keelson: /^""$/,
    reference: /^null$/,
  },
];
