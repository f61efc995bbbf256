/** How a resource's objects become stored values, and how other servers' values are read. */
import { InvariantError } from '../../base/assert';
import { isJsonObject, parseTrustedJson } from '../machinery/json';
import type { Json, KubernetesObject } from '../machinery/object';

/** A stored value that is not an object of its resource (K81). */
export class UndecodableValue extends Error {}

/** A stored value that may be intact, but that the encryption configuration cannot read (K78). */
export class UndecryptableValue extends UndecodableValue {}

/** The format of one resource's values. */
export interface ValueFormat {
  /** The object as it is stored and served. Returns its argument if that is in this form. */
  persist(object: KubernetesObject): KubernetesObject;
  /** A stored object as the server works with it. */
  normalize(object: KubernetesObject): KubernetesObject;
  /** Reads a value that another server wrote. Throws {@link UndecodableValue}. */
  parseForeign(value: Uint8Array): KubernetesObject;
  /**
   * The paths of the values that reading discards. Call it only for a value that was decoded.
   * Throws {@link UndecodableValue} if the object may not be served without them.
   */
  readonly droppedFields?: (value: Uint8Array) => readonly string[];
  /** Rewrites the JSON text, for a kind whose clients depend on its exact bytes. */
  readonly escape?: (json: string) => string;
}

/** Objects without a Go type, which are stored as they are. */
export const untypedFormat: ValueFormat = {
  persist: (object) => object,
  normalize: (object) => object,
  parseForeign: parseObject,
};

/** Parses stored JSON. Throws {@link UndecodableValue}. */
export function parseObject(json: Uint8Array): KubernetesObject {
  const value = parseStored(json);
  if (!isJsonObject(value) || !isJsonObject(value['metadata'])) {
    throw new UndecodableValue('The stored value is not an object with metadata');
  }
  return value as KubernetesObject;
}

function parseStored(json: Uint8Array): Json {
  try {
    return parseTrustedJson(json);
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    throw new UndecodableValue('The stored value is not valid JSON', { cause: error });
  }
}
