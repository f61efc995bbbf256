/** An object to install at start, and errors that say where it came from. */
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { CommandError } from '../../base/failure';

/** Returns `file:line` of a field such as `spec.ports[0]`, or of the object for an empty path. */
export type Locate = (field: string) => string;

/** An object with an `apiVersion`, a `kind` and `metadata`. */
export interface Manifest {
  readonly object: KubernetesObject;
  readonly locate: Locate;
}

/** An error about one field of a manifest. */
export function manifestError(locate: Locate, field: string, problem: string): CommandError {
  return new CommandError(`Invalid manifest ${locate(field)}: ${problem}`);
}
