/**
 * How the libraries differ by version (k8s: cel/environment/base.go). A new expression
 * gets the libraries of the version before, so that the server can be rolled back.
 */
import type { FeatureGate, FeatureGates } from '../features';
import type { Overload } from './functions';
import { lastIndexOf } from './library/strings';
import { formatText } from './library/text-format';
import { EvaluationError, type CelList } from './values';

interface AddedLibrary {
  /** Methods and macros start with a dot. A macro with two variables ends with `/2`. */
  readonly names: string;
  /** Undefined if every version has the library. */
  readonly gate?: FeatureGate;
  /** `never` for a library of the latest version. */
  readonly gateIfNew: FeatureGate | 'never';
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
  { names: '.includes', gate: 'CelIncludes', gateIfNew: 'CelIncludesInNewExpressions' },
  { names: '.isMask', gate: 'CelIsMask', gateIfNew: 'never' },
];

/** The names that a new expression, or else one that an update keeps, cannot use. */
export function missingNames(gates: FeatureGates, isNew: boolean): readonly string[] {
  const later = ADDED_LIBRARIES.flatMap((library) => {
    const gate = isNew ? library.gateIfNew : library.gate;
    const isKnown = gate === undefined || (gate !== 'never' && gates.isEnabled(gate));
    return isKnown ? [] : library.names.split(' ');
  });
  // No version has `existsOne(v, …)`, but keelson 0.4.0 stored expressions with it.
  return isNew ? [...later, '.existsOne'] : later;
}

interface OlderFunction extends Pick<Overload, 'name' | 'run'> {
  readonly before: FeatureGate;
}

/** Methods of strings, with one argument, that gave other results. */
const OLDER_FUNCTIONS: readonly OlderFunction[] = [
  {
    before: 'CelCompactExponents',
    name: '.format',
    run: {
      metered: (spend) => (text: string, args: CelList) =>
        formatText(text, args, spend, '\u202f×\u202f'),
    },
  },
  {
    before: 'CelLastIndexOfInEmptyString',
    name: '.lastIndexOf',
    run: (text: string, wanted: string) => {
      if (text === '' && wanted !== '') throw new EvaluationError('index out of range: -1');
      return lastIndexOf(text, wanted);
    },
  },
];

/** The overload as a server with these gates implements it. */
export function overloadWith(overload: Overload, gates: FeatureGates): Overload {
  const { name, parameters } = overload;
  if (parameters.length !== 2 || parameters[0]?.name !== 'string') return overload;
  const older = OLDER_FUNCTIONS.find((each) => each.name === name && !gates.isEnabled(each.before));
  return older === undefined ? overload : { ...overload, run: older.run };
}
