/** Every way in which keelson may differ from kube-apiserver in a sequence. */
import type { AllowedDifference } from '../compare';

/** `caseName` matches the sample's name and the description of the step. */
interface SequenceAllowance extends AllowedDifference {
  /** Applies only to a step that removes the object. */
  readonly isOnRemoval?: boolean;
  /** Matches the steps so far: each a line with kube-apiserver's code, and `stored` if it wrote. */
  readonly history?: RegExp;
}

/** An apply from the name alone sends a dropped key as null. */
const NULL_BYTES = [
  String.raw` (binaryData|stringData|data)\.\S+ null`,
  String.raw`apply from name.* (binaryData|data)\.\S+ dropped`,
].join('|');

const STALE_SCALE = {
  reason: "keelson does not scale a custom resource for a patch with another object's uid",
  caseName: /^(widget|crate|barrel): (merge|json|apply) \/scale.*stale uid/,
} as const;

const ABSENT = /^\(absent\)$/;
const WRITE = '(update|merge|strategic|json|apply)';

const ALREADY_INVALID = {
  reason: 'keelson excuses an error that the stored object has, so that it stays writable',
  caseName: /^service(?!account|cidr)/,
  history:
    /\/status.*annotations\.\S+topology-\S+ (changed|empty|null).* 200 stored\n(.*\n)*.* 422$/,
} as const;

const FIRST_CRD_DELETE = {
  reason: "keelson follows the policy of a CRD's first DELETE, so that no orphan is deleted",
  caseName: /crd: delete,.*propagationPolicy="(Orphan|Foreground)"/,
  history: / 201 stored\n((?!delete.* stored\n).*\n)*delete,.* 200 stored$/,
  aspects: ['body', 'events', 'audit'],
} as const;

const CRD_COLLECTION = {
  reason: 'keelson deletes the objects of the CRDs that a deletecollection selects',
  caseName: /crd: deletecollection/,
  history: / 200 stored$/,
  aspects: ['events'],
} as const;

const CRD_STATUS = {
  reason: "keelson keeps a CRD's metadata at a write to its status, so that no finalizer is lost",
  caseName: new RegExp(`crd: ${WRITE} /status`),
} as const;

const MISSING_SERVICE = {
  reason: 'keelson creates no Service through /status, because it would have no allocation',
  caseName: /^service(?!account|cidr).*: (update|apply) \/status/,
} as const;

const CREATED_AS_DELETED = {
  reason: 'keelson creates no object that is being deleted, which the next write would remove',
  caseName: /: (update|apply) from (.*metadata\.deletion(Timestamp "|GracePeriodSeconds 5)|seen)/,
  history: / 201 stored$/,
  aspects: ['body', 'events', 'audit'],
} as const;

const NO_REPLICAS = {
  reason: 'keelson keeps the replicas if an applied Scale has none',
  caseName: /: apply \/scale (from name|.*spec(\.replicas (null|dropped)| \{\}| null))/,
} as const;

const IGNORED_BY_PART = {
  reason: 'keelson leaves the managers of the fields that a subresource ignores',
  caseName: /: (update|merge|strategic|json) \/(resize|ephemeralcontainers|approval)/,
} as const;

const IGNORED_LIST = {
  reason: 'keelson keeps the managers if a part that the write ignores has an item without a key',
  caseName: new RegExp(
    String.raw`: (update|merge|strategic|json)( /status.* spec|(?! /).* status)` +
      String.raw`\.\S*\d\S* (null|dropped|empty)`,
  ),
} as const;

/** The signs of a write that only kube-apiserver stores. */
function storedOnlyThere(
  step: Pick<SequenceAllowance, 'reason' | 'caseName'>,
): readonly SequenceAllowance[] {
  const stored = { ...step, history: / stored$/ };
  return [
    { ...stored, aspects: ['body', 'audit'], at: /\.metadata\.resourceVersion$/ },
    { ...stored, aspects: ['events'], at: /^\[0\]$/, keelson: ABSENT },
  ];
}

/** The defects of Kubernetes that keelson does not copy; see apiserver/DETAILS.md. */
const PROTECTING_DATA: readonly SequenceAllowance[] = [
  {
    ...FIRST_CRD_DELETE,
    at: /\.metadata\.finalizers(\[\d\])?$/,
    keelson: /^\[?"(orphan|foregroundDeletion)"\]?$/,
    reference: ABSENT,
  },
  {
    ...FIRST_CRD_DELETE,
    // The finalizer of the policy may be the only one that holds the CRD.
    at: /^\[0\]\.object$/,
    keelson: /"finalizers":\["(orphan|foregroundDeletion)"\]/,
    reference: /^null$/,
  },
  { ...CRD_COLLECTION, at: /\.metadata\.generation$/, keelson: /^1$/, reference: /^2$/ },
  {
    ...CRD_COLLECTION,
    at: /\.metadata\.deletionGracePeriodSeconds$/,
    keelson: ABSENT,
    reference: /^0$/,
  },
  {
    ...CRD_COLLECTION,
    at: /\.status\.conditions\[\d\]$/,
    keelson: /"type":"Terminating"/,
    reference: ABSENT,
  },
  {
    ...CRD_STATUS,
    aspects: ['body', 'events', 'audit'],
    at: /\.metadata\.(labels|annotations|finalizers|ownerReferences)/,
  },
  ...storedOnlyThere(CRD_STATUS),
  { ...CRD_STATUS, aspects: ['events'], at: /^\[0\]\.object$/, reference: /^null$/ },
  {
    ...CRD_STATUS,
    aspects: ['code'],
    at: /^200 for 422 metadata\.(deletionTimestamp|finalizers)/,
  },
  { ...MISSING_SERVICE, aspects: ['code'], keelson: /^services "\S+" not found$/ },
  {
    ...MISSING_SERVICE,
    history: / 201 stored$/,
    aspects: ['events'],
    at: /^\[0\]$/,
    keelson: ABSENT,
  },
  {
    ...CREATED_AS_DELETED,
    at: /\.metadata\.deletion(Timestamp|GracePeriodSeconds)$/,
    keelson: ABSENT,
  },
  {
    ...NO_REPLICAS,
    aspects: ['body', 'events', 'audit'],
    at: /\.spec\.replicas$/,
    reference: /^(0|\(absent\))$/,
  },
  {
    ...NO_REPLICAS,
    aspects: ['body', 'events', 'audit'],
    at: /\.metadata\.(generation$|managedFields)/,
  },
  { ...NO_REPLICAS, aspects: ['code'], at: /^200 for 409 \.spec\.replicas/ },
  ...storedOnlyThere(NO_REPLICAS),
  { ...IGNORED_BY_PART, aspects: ['body', 'events', 'audit'], at: /\.metadata\.managedFields/ },
  ...storedOnlyThere(IGNORED_BY_PART),
  {
    ...IGNORED_LIST,
    aspects: ['body', 'events', 'audit'],
    at: /\.metadata\.managedFields$/,
    reference: ABSENT,
  },
  // An audit policy may omit the managers, which only keelson's response has.
  { ...IGNORED_LIST, aspects: ['audit'], at: /responseObject$/, reference: /as in the response/ },
  ...storedOnlyThere(IGNORED_LIST),
  {
    ...STALE_SCALE,
    aspects: ['code', 'message'],
    keelson: /\/scale\S* \S+ Precondition failed: UID in precondition/,
  },
  { ...STALE_SCALE, aspects: ['events'], at: /^\[0\]$/, keelson: ABSENT },
  {
    ...ALREADY_INVALID,
    aspects: ['code'],
    at: /^200 for 422 metadata\.annotations\[\S+topology-mode\] Invalid$/,
    // A list of several errors begins with a bracket.
    reference:
      /is invalid: metadata\S+ Invalid value: "\w*": must match \S+ when both are specified$/,
  },
  { ...ALREADY_INVALID, aspects: ['events'], at: /^\[0\]$/, reference: ABSENT },
];

export const ALLOWED_IN_SEQUENCES: readonly SequenceAllowance[] = [
  ...PROTECTING_DATA,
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
    reference: /^list element types are not identical/,
  },
  {
    reason: "a strategic patch into a ControllerRevision's data is a bare 500 there",
    caseName: /^controllerrevision: strategic.* data\./,
    aspects: ['code', 'events'],
    reference: /^unable to find api field in struct RawExtension|^\(absent\)$/,
  },
  {
    reason: 'kube-apiserver loses track of a ServiceAccount that lists a Secret without a name',
    caseName: /^serviceaccount/,
    history: /secrets\.0(\.name (null|empty|dropped)| null| empty).* stored\n/,
    aspects: ['code', 'body', 'events', 'audit'],
    at: /^\d+ for 500|managedFields|^\[0\]|responseObject$|resourceVersion$/,
  },
  {
    reason: 'null bytes differ from the empty ones that they are stored as, and count as a change',
    caseName: /^(secret|configmap)/,
    history: new RegExp(String.raw`(${NULL_BYTES}).*( stored(\n.*(?<! stored))*\n.*)?$`),
    aspects: ['code', 'body', 'events', 'audit'],
    at: /^200 for 422 (binaryD|d)ata |managedFields|\b(binaryD|d)ata\.|resourceVersion$|^\[0\]$/,
  },
  {
    reason:
      'an empty caBundle differs from the absent one that it is read as, and counts as a change',
    caseName: /webhook/,
    history: /caBundle empty.* stored/,
    aspects: ['body', 'events', 'audit'],
    at: /\.metadata\.(generation|resourceVersion)$|^\[0\]$/,
  },
  {
    reason: "kube-apiserver puts a namespace's finalizers in any order when it adds one",
    caseName: /^namespace: delete/,
    aspects: ['body', 'events', 'audit'],
    at: /finalizers\[\d\]$/,
    keelson: /^"/,
    reference: /^"/,
  },
  {
    reason: 'both reject an unknown schema type; its follow-on errors in defaults and rules differ',
    caseName: /crd: .*\.type /,
    aspects: ['causes'],
    at: /\.(default (Type)?Invalid|x-kubernetes-validations InternalError)/,
  },
  {
    reason:
      "an autoscaler's status does not survive v1 unchanged, so either may store an idle write",
    caseName: /^horizontalpodautoscaler-v1/,
    history: /\/status.* 200 stored\n/,
    aspects: ['body', 'events', 'audit'],
    at: /\.metadata\.resourceVersion$|\.time$|^\[0\]$/,
  },
  {
    reason: 'an apply that only releases empty fields renews its time here, and not there',
    caseName: /^(event-new|ingress|deviceclass): apply/,
    history: /^apply.* stored\n(.*\n)*apply.* stored$/m,
    aspects: ['body', 'events', 'audit'],
    at: /managedFields\.(\(\w+ Apply .*\)\.time|order)$/,
  },
  {
    reason:
      'an object that an update removes is shown there with its empty fields as they were sent',
    caseName: /./,
    aspects: ['body', 'audit'],
    keelson: /^(null|\(absent\)|""|\{\})$/,
    reference: /^(null|\[\]|\{\}|"")$/,
    isOnRemoval: true,
  },
  {
    reason: 'of several bindings that allow a request, kube-apiserver names any',
    caseName: /accessreview/,
    aspects: ['body'],
    at: /^\.status\.reason$/,
    keelson: /^"RBAC: allowed by/,
    reference: /^"RBAC: allowed by/,
  },
];
