/** The gates of CEL, CRDs, admission policies and webhooks. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const EXTENSION_GATES = {
  CRDValidationRatcheting: { '1.32': 'fixedOn', '1.33': 'locked' },
  ExcludeAdmissionWebhookVirtualResources: { '1.37': 'on' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const EXTENSION_CHANGES = {
  /** `first`, `last`, `unwrapOpt` and `optional.unwrap`, which came with cel-go 0.23. */
  CelOptionalsOfLists: '1.33',
  /** `all(i, v, …)`, `transformList` and the like. Stored expressions always have them. */
  CelTwoVariableMacrosInNewExpressions: '1.33',
  CelSemverLibrary: '1.33',
  CelSemverLibraryInNewExpressions: '1.34',
  /** `sort`, `distinct`, `slice` and the like. */
  CelListLibrary: '1.34',
  CelListLibraryInNewExpressions: '1.35',
  /** Costs follow sizes through optionals, `dyn()`, literals and macros (cel-go 0.23). */
  CelSizeTracking: '1.33',
  /** An escape of a surrogate code point is a syntax error, and not U+FFFD. */
  CelSurrogateEscapesRejected: '1.33',
  /** `%e` writes no spaces around its multiplication sign. */
  CelCompactExponents: '1.33',
  /** `maxLength` bounds the estimated size of an int-or-string. */
  CelIntOrStringMaxLength: '1.34',
  /** `''.lastIndexOf('a')` is -1, and not an error. */
  CelLastIndexOfInEmptyString: '1.34',
  /** Two objects with the same null field are equal. */
  CelNullFieldEquality: '1.34',
  /** A write through /status of a custom resource is ratcheted too. */
  CrdStatusRatcheting: '1.33',
  /** Warns of the formats of strings that are not enforced. */
  CrdFormatWarnings: '1.34',
  /** `k8s-short-name` and `k8s-long-name` are enforced. */
  CrdNameFormats: '1.35',
  /** `k8s-short-name` and `k8s-long-name` are enforced in the defaults of a schema. */
  CrdNameFormatsInDefaults: '1.34',
  /** `int32` is enforced, and the formats of all types get warnings. */
  CrdNumberFormats: '1.36',
  /** A failed rule shows the value, and not its type. */
  CrdRuleErrorsShowValues: '1.35',
  /** A create under a CRD that is being deleted is 403, and not 405. */
  TerminatingCrdForbidsCreate: '1.34',
  /** A decoded custom resource has no `creationTimestamp: null` in its audit event. */
  CustomCreationTimeOmitted: '1.34',
  /** A map that an apply empties stays empty, and does not become null. */
  ApplyKeepsEmptiedMaps: '1.35',
  /** A webhook's `failurePolicy` applies to a patch that cannot be decoded. */
  UndecodablePatchFailsWebhook: '1.34',
  /** Warns of the names that are reserved for admission configurations in files. */
  StaticAdmissionNameWarning: '1.36',
  /** The estimated size of `metadata.name` is at most 253 characters. */
  CelBoundedNames: '1.37',
  /** The table of CRDs shows their scope and versions. */
  CrdColumns: '1.37',
  /** The error for a removed version that is still stored explains the migration. */
  StoredVersionAdvice: '1.33',
  /** Warns of a set whose items are objects or lists. */
  CrdSetWarnings: '1.37',
  /** A write through /status of a custom resource owns none of the metadata that it sends. */
  CustomStatusOwnsNoMetadata: '1.36',
  /** `minLength`, `minItems` and `minProperties` fail as too short or too few. */
  CrdMinimumReasons: '1.38',
  /** A CRD's names are accepted once the conflicting one is removed from its spec. */
  CrdNamesJudgedAgain: '1.38',
  /** `includes`, which treats a single value as a list of one. */
  CelIncludes: '1.37',
  CelIncludesInNewExpressions: '1.38',
  CelIsMask: '1.38',
  /** The estimated size of a part of a URL follows that of the URL. */
  CelUrlPartSizes: '1.38',
  /** The error for an undeclared name does not end in `(in container '')`. */
  CelErrorsWithoutContainer: '1.38',
} as const satisfies ChangeTable;
