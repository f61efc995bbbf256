/** Reads `--controllers`, which has the syntax of kube-controller-manager's flag. */
import { CONTROLLER_NAMES, type ControllerName } from './controllers';

/** Kubernetes runs these inside kube-apiserver, and no controller manager replaces them. */
const IMPLIED: readonly ControllerName[] = [
  'api-services',
  'definition-names',
  'definition-removal',
  'flow-control',
];

/**
 * Returns the controllers to run: `*` adds all, `name` adds one, `-name` removes one. Those that
 * the API itself needs run unless they are removed. Throws a `RangeError` for an unknown name.
 */
export function selectControllers(terms: readonly string[]): readonly ControllerName[] {
  for (const term of terms) {
    const name = term.replace(/^-/, '');
    if (term === '*' || CONTROLLER_NAMES.some((each) => each === name)) continue;
    const available = CONTROLLER_NAMES.join(', ');
    throw new RangeError(`Controller ${JSON.stringify(name)} is unknown. Available: ${available}.`);
  }
  const wanted = terms.includes('*') ? CONTROLLER_NAMES : [...IMPLIED, ...terms];
  return CONTROLLER_NAMES.filter((name) => wanted.includes(name) && !terms.includes(`-${name}`));
}
