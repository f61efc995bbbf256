/**
 * Every way in which keelson may differ from the kube-apiserver that it is compared with. keelson
 * serves 1.36; paths in the reasons are those of kubernetes/kubernetes at that release.
 */
import type { Aspect, Difference } from './compare';

/** A difference is allowed if it matches every pattern that an entry has. */
export interface AllowedDifference {
  readonly reason: string;
  /** The minor version from which kube-apiserver behaves as keelson does. */
  readonly changedIn?: number;
  readonly caseName: RegExp;
  readonly aspects: readonly Aspect[];
  readonly at?: RegExp;
  readonly keelson?: RegExp;
  readonly reference?: RegExp;
}

/**
 * Gates that 1.34 has off and 1.36 has on (pkg/features/kube_features.go). An older server runs
 * with them, so that their rules are compared rather than excused.
 */
const GATES_ENABLED_BY_1_36: readonly string[] = [
  'ComponentFlagz',
  'ComponentStatusz',
  'ContainerRestartRules',
  'DRAConsumableCapacity',
  'DRADeviceBindingConditions',
  'DRADeviceTaints',
  'DRAExtendedResource',
  'DRAPartitionableDevices',
  'DeploymentReplicaSetTerminatingReplicas',
  'EnvFiles',
  'HPAConfigurableTolerance',
  'HostnameOverride',
  'ImageVolume',
  'MutableCSINodeAllocatableCount',
  'MutatingAdmissionPolicy',
  'RelaxedServiceNameValidation',
  'ResourceHealthStatus',
  'StrictIPCIDRValidation',
];

const ABSENT = /^\(absent\)$/;

const ALLOWED: readonly AllowedDifference[] = [
  // Against every version: deliberate differences and known gaps.
  {
    reason: 'keelson warns that it stores these kinds without acting on them',
    caseName: /^flowschema|^prioritylevel|flow control/,
    aspects: ['warnings'],
    at: /are stored but have no effect in keelson/,
  },
  {
    reason: 'the condition of an APIService without an address also names the flag that sets one',
    caseName: /^aggregation/,
    aspects: ['body'],
    keelson: /start keelson with --service-address/,
  },
  {
    reason: 'kube-apiserver panics on selectableFields without a usable schema; keelson sends 422',
    caseName: /^crd: .*(schema(\.openAPIV3Schema)?|preserve-unknown-fields) /,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /closed the connection/,
  },
  {
    reason: 'DeleteOptions of another kind are a bare 500 there; keelson sends 400',
    caseName: /^request: delete/,
    aspects: ['code'],
    at: /^400 for 500/,
    reference: /^no kind "\w+" is registered/,
  },
  {
    reason: 'an update that repeats a node port is a bare 500 there; keelson sends 422',
    caseName: /^service/,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /^duplicate nodePort/,
  },
  {
    reason: 'kube-apiserver panics on a success policy without completions, and on a step of zero',
    caseName: /^job-indexed: .*completions|^resourceslice: .*step/,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /closed the connection/,
  },
  {
    reason: 'both reject an unknown schema type; its follow-on errors in defaults and rules differ',
    caseName: /^keywords-crd: .*\.type /,
    aspects: ['causes'],
    at: /\.(default (Type)?Invalid|x-kubernetes-validations InternalError)/,
  },
  {
    reason: 'keelson checks admin access to devices only once the claim is otherwise valid',
    caseName: /^resourceclaim/,
    aspects: ['causes'],
    at: /adminAccess Forbidden/,
    keelson: ABSENT,
  },
  {
    reason: 'kube-apiserver records an owner for the map that an ignored annotation leaves empty',
    caseName: /^horizontalpodautoscaler-v1: \w+, metadata\.annotations/,
    aspects: ['body'],
    at: /fieldsV1\.f:metadata$/,
    reference: /^\{"f:annotations":\{\}\}$/,
  },
  {
    reason:
      'a strategic merge into embedded JSON is a bare 500 there; keelson merges, then rejects',
    caseName: /^controllerrevision: strategic, data/,
    aspects: ['code'],
    at: /^422 for 500 data Invalid/,
  },
  {
    reason:
      'after a strategic merge, kube-apiserver omits map keys in the path of an unknown field',
    caseName: /^resourceslice[\w-]*: strategic, .*(attributes|capacity|counters)\..* bad key/,
    aspects: ['warnings'],
    at: /unknown field/,
  },
  {
    reason: 'a strategic merge of lists with mixed item types is a bare 500 there',
    caseName: /: strategic, /,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /^list element types are not identical/,
  },
  {
    reason: 'the error for a Service without an address names the flag that gives it one',
    caseName: /^admission matching: service-/,
    aspects: ['body'],
    keelson: /--service-address/,
  },
  {
    reason: 'a patch that changes the kind is a 500 on both; kube-apiserver names its Go types',
    caseName: /^admission verdicts: other-kind/,
    aspects: ['body', 'causes'],
  },

  // Changed between 1.34 and 1.36.
  {
    reason: 'formats go by type (apiextensions-apiserver/pkg/apiserver/validation/formats.go)',
    changedIn: 36,
    caseName: /crd: .*\.(format|type) /,
    aspects: ['warnings'],
    at: /unrecognized format/,
  },
  {
    reason: 'new Service warnings (pkg/api/service/warnings.go)',
    changedIn: 36,
    caseName: /^service/,
    aspects: ['warnings'],
    at: /^"spec\.(externalIPs|trafficDistribution: .*) is deprecated/,
    reference: ABSENT,
  },
  {
    reason: 'reworded (staging/src/k8s.io/apimachinery/pkg/util/validation/ip.go)',
    changedIn: 36,
    caseName: /loadBalancerIP leading zero/,
    aspects: ['warnings'],
    at: /non-standard IP address/,
  },
  {
    reason: 'new ResourceQuota warning (pkg/registry/core/resourcequota/strategy.go)',
    changedIn: 36,
    caseName: /^resourcequota/,
    aspects: ['warnings'],
    at: /should be less than limits/,
    reference: ABSENT,
  },
  {
    reason: 'new CSIDriver warning (pkg/registry/storage/csidriver/strategy.go)',
    changedIn: 36,
    caseName: /^csidriver/,
    aspects: ['warnings'],
    at: /serviceAccountTokenInSecrets is unset/,
    reference: ABSENT,
  },
  {
    reason: 'ServiceAccounts have no Secrets column (pkg/printers/internalversion/printers.go)',
    changedIn: 36,
    caseName: /^serviceaccount/,
    aspects: ['body'],
    at: /(columnDefinitions|cells)\[[12]\]/,
  },
  {
    reason: 'ServiceCIDRStatusFieldWiping (pkg/registry/networking/servicecidr/strategy.go)',
    changedIn: 36,
    caseName: /^servicecidr: (lifecycle|apply, status)/,
    aspects: ['body'],
    at: /^\.(status\.conditions$|metadata\.managedFields)/,
  },
  {
    reason: 'immutable StorageClass fields are Invalid (pkg/apis/storage/validation)',
    changedIn: 36,
    caseName: /^storageclass: (?!post)/,
    aspects: ['causes'],
    at: /^(parameters|provisioner|reclaimPolicy) /,
    keelson: /field is immutable|absent/,
    reference: /updates to \w+ are forbidden|absent/,
  },
  {
    reason: 'an update checks the names in a VolumeAttachment too (pkg/apis/storage/validation)',
    changedIn: 36,
    caseName: /^volumeattachment[\w-]*: (?!post)/,
    aspects: ['causes'],
    at: /^spec\.(attacher|source\.persistentVolumeName) (Invalid|TooLong)/,
    reference: ABSENT,
  },
  {
    reason: 'an empty CSI or DRA driver name is only Required (pkg/apis/core/validation)',
    changedIn: 36,
    caseName: /^(pv|pod|csinode|volumeattachment|deviceclass|resourceclaim|resourceslice)/,
    aspects: ['causes'],
    at: /(\.driver|attacher|drivers\[\d+\]\.name) Invalid/,
    keelson: ABSENT,
    reference: /^Invalid value: ""/,
  },
  {
    reason: 'an empty RuntimeClass handler is Required (pkg/apis/node/validation)',
    changedIn: 36,
    caseName: /^runtimeclass: \w+, handler (empty|null|dropped)/,
    aspects: ['causes'],
    at: /^handler (Required|Invalid)/,
  },
  {
    reason: 'the path no longer repeats "tolerations" (pkg/apis/node/validation)',
    changedIn: 36,
    caseName: /^runtimeclass/,
    aspects: ['causes'],
    at: /^scheduling(\.tolerations)+\[\d+\]\./,
  },
  {
    reason: 'the cause names resourceClaimName (pkg/apis/core/validation)',
    changedIn: 36,
    caseName: /^pod-resources: .*resourceClaimName/,
    aspects: ['causes'],
    at: /^status\.resourceClaimStatuses\[\d+\]\.(name|resourceClaimName) Invalid/,
  },
  {
    reason: 'a changed startTime is Invalid (pkg/apis/batch/validation)',
    changedIn: 36,
    caseName: /^job/,
    aspects: ['causes'],
    at: /^status\.startTime /,
    keelson: /for unsuspended job|absent/,
    reference: /for unsuspended job|absent/,
  },
  {
    reason: 'MutablePodResourcesForSuspendedJobs moves the cause (pkg/apis/batch/validation)',
    changedIn: 36,
    caseName: /^job-suspended: (?!post)/,
    aspects: ['causes'],
    at: /^spec\.template(\.spec)? Invalid/,
  },
  {
    reason: 'a maxReplicas of zero is Required (pkg/apis/autoscaling/validation)',
    changedIn: 36,
    caseName: /^horizontalpodautoscaler/,
    aspects: ['causes'],
    at: /^spec\.maxReplicas (Required|Invalid)/,
    keelson: /must be set|absent/,
    reference: /0: must be greater than 0$|absent/,
  },
  {
    reason: 'a changed spec of a claim is only immutable (pkg/apis/resource/validation)',
    changedIn: 36,
    caseName: /^resourceclaim: (?!post|create)/,
    aspects: ['causes'],
    at: /^spec\.devices\./,
    keelson: ABSENT,
  },
  {
    reason: 'a duplicate is reported at the item, not its key (pkg/apis/resource/validation)',
    changedIn: 36,
    caseName: /^resource(claim|slice).* twice/,
    aspects: ['causes'],
    at: /\](\.(name|uid|deviceID))? Duplicate/,
  },
  {
    reason: 'an attribute without a value is Invalid (pkg/apis/resource/validation)',
    changedIn: 36,
    caseName: /^resourceslice/,
    aspects: ['causes'],
    at: /\.attributes\[.*\] /,
    keelson: /exactly one value|absent/,
    reference: /exactly one value|absent/,
  },
  {
    reason: 'new ResourceSlice warning (pkg/registry/resource/resourceslice/strategy.go)',
    changedIn: 36,
    caseName: /^resourceslice/,
    aspects: ['warnings'],
    at: /driver names should be lowercase/,
    reference: ABSENT,
  },
  {
    reason: 'the devices of a slice are omitempty (staging/src/k8s.io/api/resource/v1/types.go)',
    changedIn: 36,
    caseName: /^resourceslice/,
    aspects: ['body'],
    at: /(spec\.|f:spec\.f:)devices$/,
    keelson: ABSENT,
    reference: /^(null|\[\]|\{\})$/,
  },
  {
    reason: 'requestName is part of the key of a mapping (pkg/apis/core/validation)',
    changedIn: 36,
    caseName: /^pod-resources: .*requestMappings twice/,
    aspects: ['causes'],
    at: /requestName Duplicate/,
  },
  {
    reason: 'an empty attribute name is Invalid (pkg/apis/resource/validation)',
    changedIn: 36,
    caseName: /^resourceclaim: .*Attribute empty/,
    aspects: ['causes'],
    at: /Attribute (Required|Invalid)/,
  },
  {
    reason: 'a bad key is reported at its map (pkg/apis/resource/validation)',
    changedIn: 36,
    caseName: /^resourceslice.* bad key/,
    aspects: ['causes'],
    at: /\.(attributes|capacity|counters)(\[Bad key!\])? Invalid/,
  },
  {
    reason: 'the status of a claim owns no metadata (pkg/registry/resource/resourceclaim)',
    changedIn: 36,
    caseName: /^resourceclaim: lifecycle/,
    aspects: ['body'],
    at: /fieldsV1\.f:metadata$/,
    keelson: ABSENT,
  },
];

/** The feature gates to enable on a kube-apiserver of this version. */
export function featureGatesFor(version: string): readonly string[] {
  return minorOf(version) < 36 ? GATES_ENABLED_BY_1_36 : [];
}

/** Why a difference from a server of this version is allowed; undefined if it is not. */
export function allowanceFor(
  caseName: string,
  difference: Difference,
  version: string,
): string | undefined {
  return ALLOWED.find(
    (entry) =>
      minorOf(version) < (entry.changedIn ?? Infinity) &&
      entry.caseName.test(caseName) &&
      entry.aspects.includes(difference.aspect) &&
      (['at', 'keelson', 'reference'] as const).every(
        (part) => entry[part]?.test(difference[part]) ?? true,
      ),
  )?.reason;
}

function minorOf(version: string): number {
  return Number(version.split('.')[1]);
}
