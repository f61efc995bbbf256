/**
 * The functions and macros that a version of Kubernetes lacks (k8s: cel/environment/base.go). A new
 * expression gets the libraries of the version before, so that the server can be rolled back.
 */
import type { FeatureGate, FeatureGates } from '../features';

interface AddedLibrary {
  /** Methods and macros start with a dot. A macro with two variables ends with `/2`. */
  readonly names: string;
  /** Undefined if every version has the library. */
  readonly gate?: FeatureGate;
  readonly gateIfNew: FeatureGate;
}

const ADDED_LIBRARIES: readonly AddedLibrary[] = [
  {
    names: '.first .last .unwrapOpt optional.unwrap',
    gate: 'CelOptionalsOfLists',
    gateIfNew: 'CelOptionalsOfLists',
  },
  {
    names:
      '.all/2 .exists/2 .exists_one/2 .existsOne/2 ' +
      '.transformList/2 .transformMap/2 .transformMapEntry/2',
    gateIfNew: 'CelTwoVariableMacrosInNewExpressions',
  },
  {
    names: 'semver isSemver .major .minor .patch',
    gate: 'CelSemverLibrary',
    gateIfNew: 'CelSemverLibraryInNewExpressions',
  },
  {
    names: '.slice .reverse .distinct .flatten .sort .sortBy lists.range',
    gate: 'CelListLibrary',
    gateIfNew: 'CelListLibraryInNewExpressions',
  },
];

/** The names that a new expression, or else one that an update keeps, cannot use. */
export function missingNames(gates: FeatureGates, isNew: boolean): readonly string[] {
  return ADDED_LIBRARIES.flatMap((library) => {
    const gate = isNew ? library.gateIfNew : library.gate;
    return gate === undefined || gates.isEnabled(gate) ? [] : library.names.split(' ');
  });
}
