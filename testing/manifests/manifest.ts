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

/** YAML or JSON that is in no file. */
export class ManifestText {
  /** Stands for the file in errors. */
  readonly name: string;
  readonly text: string;

  constructor(name: string, text: string) {
    this.name = name;
    this.text = text;
  }
}

/** Whether a string is the text of manifests, and not a path. */
export function isManifestText(source: string): boolean {
  return /[\r\n]|^\s*(\{|$)/.test(source);
}
