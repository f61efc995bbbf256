/** The order of the strict decoding errors of a built-in kind's JSON body (K50). */
import { fieldPath } from '../../../base/encoding/json-parser';
import { goQuote } from '../../machinery/go-quote';
import { parseJson } from '../../machinery/json';

/** Bounds the work, because a body can have many fields below a very long path. */
const PATHS_LENGTH_MAX = 1_000_000;

/**
 * Go reports unknown and duplicate fields as it reads them. It skips the value of an unknown field,
 * so neither that field nor one within it counts as a duplicate.
 */
export function inBodyOrder(errors: readonly string[], body: Uint8Array): readonly string[] {
  const known = new Set(errors);
  const ordered = new Set<string>();
  let skippedBelow = Infinity;
  let pathsLength = 0;
  parseJson(body, {
    onField(path, isDuplicate) {
      if (path.length > skippedBelow || pathsLength > PATHS_LENGTH_MAX) return;
      const name = goQuote(fieldPath(path));
      pathsLength += name.length + path.length;
      const unknown = `unknown field ${name}`;
      const duplicate = `duplicate field ${name}`;
      skippedBelow = known.has(unknown) ? path.length : Infinity;
      if (known.has(unknown)) ordered.add(unknown);
      else if (isDuplicate && known.has(duplicate)) ordered.add(duplicate);
    },
  });
  const isComplete = errors.every((each) => ordered.has(each) || each.startsWith('duplicate'));
  return isComplete && pathsLength <= PATHS_LENGTH_MAX ? [...ordered] : errors;
}
