/**
 * The behaviour specific to a resource, as data and small pure hooks (K42 to K48, K93). The generic
 * verbs of `registry-store.ts` call the strategy where kinds differ. A hook never modifies its
 * argument: it returns the resulting object.
 */
import type { UserInfo } from '../auth';
import type { FeatureGates } from '../features';
import type { FieldError } from '../machinery/field-error';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import type { NameRule } from '../machinery/name-validation';

/** Facts about the request that hooks can use. */
export interface StrategyContext {
  /** Now, RFC 3339 in whole seconds, for fields that record a time. */
  readonly now: string;
  readonly user: UserInfo;
  readonly gates: FeatureGates;
  /** Whether the server chose a new object's name. */
  readonly isNameGenerated?: boolean;
  /** Adds a warning to the response to a create, even if the object is then rejected. */
  readonly warn?: (text: string) => void;
}

/** A subresource that writes a part of an object and leaves the rest as it is (K46). */
export interface ObjectPart {
  /** The part lies in the status, so the writer owns fields there and none of the spec. */
  readonly isOfStatus?: true;
  /** The old object with that part of the new one. */
  prepare(
    object: KubernetesObject,
    old: KubernetesObject,
    context: StrategyContext,
  ): KubernetesObject;
  /** Validates the change, in addition to `validate`. */
  errors(object: KubernetesObject, old: KubernetesObject): readonly FieldError[];
}

/**
 * The deletion of an object that contains others, which a controller deletes first (K87). A DELETE
 * always marks it, with a timestamp but no grace period and no new generation.
 */
export interface Cleanup {
  /** The finalizer that the first DELETE adds. */
  readonly addedFinalizer?: string;
  /** The finalizers that hold the object beside those of its metadata. */
  readonly specFinalizers?: (object: KubernetesObject) => readonly string[];
  /** The marked object, with a status that reports the deletion. */
  withTerminatingStatus(marked: KubernetesObject, now: string): KubernetesObject;
  /** How to delete the contents by hand, for when a full store rejects the mark. */
  manualAdvice(name: string): string;
}

/** How one resource differs from the generic behaviour. */
export interface Strategy {
  /** False for reviews and other requests that get a response but are never stored (K70). */
  readonly isStored: boolean;
  /** PUT on an absent object creates it (K43). */
  readonly allowCreateOnUpdate: boolean;
  /** PUT without resourceVersion overwrites; else it is a 422 (K43). */
  readonly allowUnconditionalUpdate: boolean;
  /** metadata.generation starts at 1; otherwise it starts as the client sent it. */
  readonly hasGeneration: boolean;
  /** There is a /status subresource: writes to the resource keep the stored status (K46). */
  readonly hasStatus: boolean;
  /** DELETE responds with the object instead of a Status (K47). */
  readonly returnsDeletedObject: boolean;
  /** What a DELETE without a propagation policy does to dependents (K47). */
  readonly garbageCollection: 'deleteDependents' | 'orphanDependents' | 'unsupported';
  /** The warning for a DELETE without a propagation policy. */
  readonly missingPolicyWarning: string | undefined;
  /** Set for a resource whose objects contain others. */
  readonly cleanup: Cleanup | undefined;
  /** Which names are valid. */
  readonly nameRule: NameRule;
  /** An object without a name or generateName is named by a new UUID. */
  readonly defaultsName: boolean;
  /** Finalizers need a domain, except for the three that Kubernetes defines. */
  readonly requiresQualifiedFinalizers: boolean;
  /** Seconds after which a new object expires (events), if it does (K80). */
  readonly ttlSeconds: number | undefined;
  /** By subresource, '' for none: fields that a write does not record in managedFields. */
  readonly unownedFields: Readonly<Record<string, readonly string[]>>;
  /** The top-level fields in which an empty list or map differs from an absent one. */
  readonly exactFields: readonly string[];
  /** An apply to /status creates an absent object. */
  readonly allowCreateOnStatusApply: boolean;
  /** By subresource; `status` and `scale`, which many resources have, are not among them. */
  readonly parts: Readonly<Record<string, ObjectPart>>;

  /** Whether the change from `old` counts as a new generation. `sent` is `object`, unprepared. */
  changesGeneration(
    object: KubernetesObject,
    old: KubernetesObject,
    sent?: KubernetesObject,
  ): boolean;
  /** Fills in the fields the server sets when a client leaves them out (K88). */
  applyDefaults(object: KubernetesObject): KubernetesObject;
  /** Adds the defaults of Kubernetes' decoder that this strategy sets later, for the audit log. */
  lateDefaults(object: KubernetesObject, now: string): KubernetesObject;
  /** The object as it is to be created: status reset where it has one, fields set by the server. */
  prepareForCreate(object: KubernetesObject, context: StrategyContext): KubernetesObject;
  /** The object as it is to be written by a PUT or PATCH of the resource itself. */
  prepareForUpdate(
    object: KubernetesObject,
    old: KubernetesObject,
    context: StrategyContext,
  ): KubernetesObject;
  /** The object as it is to be written through /status: everything else from `old`. */
  prepareForStatusUpdate(
    object: KubernetesObject,
    old: KubernetesObject,
    context: StrategyContext,
  ): KubernetesObject;
  /**
   * Validates an object beyond its metadata and structure. `old` is the object it replaces; without
   * it the object is new, and a few rules apply only then.
   */
  validate(object: KubernetesObject, old?: KubernetesObject): readonly FieldError[];
  /** Validates a change, mostly for immutable fields. Runs after `validate`. */
  validateUpdate(object: KubernetesObject, old: KubernetesObject): readonly FieldError[];
  /** Validates the JSON that was sent, where Kubernetes tells an empty field from an absent one. */
  validateDocument(document: JsonObject, old: KubernetesObject): readonly FieldError[];
  /** Whether Kubernetes stores this new object without a default that it gets when it is read. */
  isStoredWithoutDefault(sent: KubernetesObject): boolean;
  /** Warnings for the client about an object that is accepted. */
  warnings(object: KubernetesObject, old?: KubernetesObject): readonly string[];
  /** Warnings about a write through /status. */
  statusWarnings(object: KubernetesObject): readonly string[];
  /** Validates a write through /status. */
  validateStatusUpdate(object: KubernetesObject, old: KubernetesObject): readonly FieldError[];
  /** Why the object of this name may never be deleted; undefined if it may. */
  deletionDenial(name: string): string | undefined;
  /**
   * The grace period of a deletion in seconds, given the one requested, if any. Undefined if the
   * resource has no graceful deletion (K48).
   */
  gracePeriodSeconds(object: KubernetesObject, requested: number | undefined): number | undefined;
}

/** Builds a strategy from its differences to the default behaviour. */
export function strategyOf(differences: Partial<Strategy> = {}): Strategy {
  return { ...commonStrategy, ...differences };
}

const same = (object: KubernetesObject): KubernetesObject => object;

const commonStrategy: Strategy = {
  isStored: true,
  allowCreateOnUpdate: false,
  allowUnconditionalUpdate: true,
  hasGeneration: false,
  hasStatus: false,
  returnsDeletedObject: false,
  garbageCollection: 'deleteDependents',
  missingPolicyWarning: undefined,
  cleanup: undefined,
  nameRule: 'dnsSubdomain',
  defaultsName: false,
  requiresQualifiedFinalizers: false,
  ttlSeconds: undefined,
  unownedFields: {},
  exactFields: [],
  allowCreateOnStatusApply: false,
  parts: {},
  changesGeneration: () => false,
  applyDefaults: same,
  lateDefaults: same,
  prepareForCreate: same,
  prepareForUpdate: same,
  prepareForStatusUpdate: same,
  validate: () => [],
  validateUpdate: () => [],
  validateDocument: () => [],
  isStoredWithoutDefault: () => false,
  validateStatusUpdate: () => [],
  warnings: () => [],
  statusWarnings: () => [],
  deletionDenial: () => undefined,
  gracePeriodSeconds: () => undefined,
};
