/**
 * The description of one built-in kind: everything that Kubernetes defines in Go rather than in
 * its types (K93). Plural, scope, verbs and subresources are generated. A member that is omitted
 * has the default behaviour. The values are those of k8s pkg/registry and pkg/kubeapiserver.
 */
import type { FeatureGates } from '../../features';
import type { SelectableField, UnknownFieldText } from '../../machinery/field-selector';
import { valueAt } from '../../machinery/fields';
import { isJsonArray, sameJson } from '../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import type { TablePrinter } from '../../machinery/table';
import type { BuiltinResource } from '../../schema';
import type { ValueFormat } from '../../storage';
import { withIdentityOf, withOwnersOf } from '../object-meta';
import type { VersionConversion } from '../resource';
import { strategyOf, type Strategy, type StrategyContext } from '../strategy';
import { all, ofObject, type Fill } from './defaults/fill';
import { dropping, type GatedFields } from './gated-fields';

/** The members of a strategy that follow from the generated tables and from other members. */
type Derived =
  | 'isStored'
  | 'hasStatus'
  | 'changesGeneration'
  | 'applyDefaults'
  | 'prepareForCreate'
  | 'prepareForUpdate';

/** A built-in kind. It may also set any member of its {@link Strategy} that is not derived. */
export interface BuiltinKind extends Partial<Omit<Strategy, Derived>> {
  readonly group: string;
  readonly kind: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly ('all' | 'api-extensions')[];
  /** The warning for every request (K38). */
  readonly deprecation?: string;
  /** The columns of `kubectl get`; by default Name and Created At (K36). */
  readonly printer?: TablePrinter;
  /** The fields that selectors may name beside the metadata (K24). They read the stored form. */
  readonly selectableFields?: readonly SelectableField[];
  /** Only for a kind whose message differs from the usual one. */
  readonly unknownFieldText?: UnknownFieldText;

  /** Applied when a request is decoded, so the client's field manager owns the results. */
  readonly defaults?: Fill;
  /** Defaults that came with a gate. Objects that were stored without them get them when read. */
  readonly addedDefaults?: Fill;
  /** The status of a new object; empty by default. */
  readonly initialStatus?: (object: KubernetesObject, context: StrategyContext) => JsonObject;
  /** Runs after admission and the reset of the status. `old` is undefined on create. */
  readonly prepare?: (
    object: KubernetesObject,
    old: KubernetesObject | undefined,
    context: StrategyContext,
  ) => KubernetesObject;
  /** Dropped from every write, also through /status, while their gates are off. */
  readonly gatedFields?: readonly GatedFields[];
  /** A write to the resource itself sets the status too, although there is a /status. */
  readonly writesStatus?: boolean;
  /** The dotted paths at which a change begins a new generation. Implies `hasGeneration`. */
  readonly generationFields?: readonly string[];
  /** A field that is dropped from an update begins a new generation too. */
  readonly countsDroppedFields?: boolean;
  /**
   * A write through /status leaves labels, annotations, finalizers and owners as they are. With
   * `wholly`, it does not even check the uid.
   */
  readonly statusKeepsMetadata?: true | 'wholly';

  /** The part of a storage key between prefix and namespace; by default the plural (K77). */
  readonly keySegment?: string;
  /** The stored form, for a kind that is served in several (K78). */
  readonly storedAs?: Pick<BuiltinResource, 'group' | 'version'>;
  /** The versions beside the stored one that are served, or that kube-apiserver may have stored. */
  readonly otherVersions?: readonly OtherVersion[];
  /** Corrects an object that an earlier release of keelson stored. */
  readonly upgradeStored?: (object: KubernetesObject) => KubernetesObject;
  /** Escapes the JSON that is stored. */
  readonly escapeStored?: ValueFormat['escape'];
}

/** A kind whose defaults, validation, warnings or columns depend on gates. */
export type GatedKind = (gates: FeatureGates) => BuiltinKind;

/** The kind as a server with these gates has it. */
export function kindWith(kind: BuiltinKind | GatedKind, gates: FeatureGates): BuiltinKind {
  return typeof kind === 'function' ? kind(gates) : kind;
}

/** A version and its conversion. One that is no longer served has no `fromStored`. */
export interface OtherVersion {
  readonly apiVersion: string;
  readonly toStored: VersionConversion['toStored'];
  readonly fromStored?: VersionConversion['fromStored'];
}

/** Finds one of the kind's `otherVersions`. */
export function otherVersion(
  kind: BuiltinKind,
  apiVersion: string | undefined,
): OtherVersion | undefined {
  return kind.otherVersions?.find((each) => each.apiVersion === apiVersion);
}

/** The kind's strategy. A status can be written only through /status, which writes no spec. */
export function builtinStrategy(kind: BuiltinKind, found: BuiltinResource): Strategy {
  const { defaults = all(), initialStatus, generationFields, statusKeepsMetadata } = kind;
  const hasStatus =
    kind.writesStatus !== true && found.subresources.some((each) => each.name === 'status');
  const generationPaths = (generationFields ?? []).map((path) => path.split('.'));
  const drop = dropping(kind.gatedFields ?? []);
  const prepare: BuiltinKind['prepare'] = (object, old, context) => {
    const kept = drop(object, old, context);
    return kind.prepare?.(kept, old, context) ?? kept;
  };
  const keepMetadata = statusKeepsMetadata === 'wholly' ? withOwnersOf : withIdentityOf;
  const withStatus: Strategy['prepareForStatusUpdate'] =
    kind.prepareForStatusUpdate ??
    ((object, old) => ({
      ...old,
      metadata: (statusKeepsMetadata ? keepMetadata(old, object) : object).metadata,
      status: object['status'],
    }));
  return strategyOf({
    isStored: found.verbs.includes('watch'),
    hasStatus,
    requiresQualifiedFinalizers: true,
    hasGeneration: generationFields !== undefined,
    changesGeneration: (object, old, sent = object) => {
      const counted = kind.countsDroppedFields === true ? sent : object;
      return generationPaths.some(
        (path) => !sameJson(unlessEmptyList(valueAt(counted, ...path)), valueAt(old, ...path)),
      );
    },
    applyDefaults: ofObject(all(defaults, kind.addedDefaults ?? all())),
    prepareForCreate(object, context) {
      const status = initialStatus?.(object, context) ?? {};
      return prepare(hasStatus ? { ...object, status } : object, undefined, context);
    },
    prepareForUpdate: (object, old, context) =>
      prepare(hasStatus ? { ...object, status: old['status'] } : object, old, context),
    unownedFields: statusKeepsMetadata ? { status: ['metadata'] } : {},
    ...kind,
    prepareForStatusUpdate(object, old, context) {
      const written = drop(withStatus(object, old, context), old, context);
      // The labels of a Job or ReplicationController default to those of the stored template.
      // Kubernetes sets them when it reads the object, so not in one that this write removes.
      const { labels, deletionTimestamp, finalizers = [] } = written.metadata;
      const losesLabels = labels === undefined && old.metadata.labels !== undefined;
      const isRemoved = deletionTimestamp !== undefined && finalizers.length === 0;
      return losesLabels && !isRemoved ? ofObject(defaults)(written) : written;
    },
  });
}

/** An object that was sent may still have an empty list, which its stored form lacks. */
function unlessEmptyList(value: Json | undefined): Json | undefined {
  return isJsonArray(value) && value.length === 0 ? undefined : value;
}
