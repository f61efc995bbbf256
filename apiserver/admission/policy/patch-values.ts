/** Converts the value of a mutation's expression to JSON. */
import { isKind, isList, isMap, kindOf, textOf, type CelMap, type CelValue } from '../../cel';
import { JsonNumber, type Json, type JsonObject } from '../../machinery/object';
import { quoted } from '../../machinery/status';

/** A mutation that cannot be applied. The policy's failure policy covers it. */
export class MutationError extends Error {
  override readonly name = 'MutationError';
}

/** A cheap expression can repeat a large value many times, and no larger object can be stored. */
const BYTES_MAX = 3 * 1024 * 1024;

/** Converts the values of one mutation, within one size limit. */
export class JsonConverter {
  readonly #patchType: 'JSONPatch' | 'ApplyConfiguration';
  #bytesLeft = BYTES_MAX;

  constructor(patchType: 'JSONPatch' | 'ApplyConfiguration') {
    this.#patchType = patchType;
  }

  /** `typePath` is the name that a constructor here must have: its field path, `Object.spec`. */
  convert(value: CelValue, typePath?: string): Json {
    this.#charge(typeof value === 'string' ? value.length + 2 : 2);
    // k8s merges the Go values of a configuration, and knows neither of these.
    if (this.#patchType === 'ApplyConfiguration' && ['uint', 'bytes'].includes(kindOf(value))) {
      throw notJson(kindOf(value));
    }
    if (isKind(value, 'uint')) return this.convert(value.value, typePath);
    // cel-go converts the value of a JSONPatch as protobuf's JSON mapping does.
    const isPatchValue = typePath === undefined;
    if (typeof value === 'bigint') {
      if (Number.isSafeInteger(Number(value))) return Number(value);
      return isPatchValue ? String(value) : new JsonNumber(String(value));
    }
    if (isPatchValue && ['timestamp', 'duration'].includes(kindOf(value))) return textOf(value);
    if (isKind(value, 'optional')) {
      if (value.value !== undefined) return this.convert(value.value, typePath);
      // The Go value of `optional.none()` is nil.
      if (this.#patchType === 'ApplyConfiguration') return null;
    }
    if (typeof value === 'number' && !Number.isFinite(value)) throw notJson(String(value));
    if (typeof value !== 'object' || value === null) return value;
    if (value instanceof Uint8Array) return this.convert(Buffer.from(value).toString('base64'));
    if (isList(value)) return value.map((item) => this.convert(item, typePath));
    if (isMap(value)) return this.convertMap(value, typePath);
    throw notJson(kindOf(value));
  }

  convertMap(map: CelMap, typePath?: string): JsonObject {
    const typeName = map.typeName === 'JSONPatch' ? undefined : map.typeName;
    if (typeName !== undefined && typePath !== undefined && typeName !== typePath) {
      throw new MutationError(
        `type mismatch: unexpected type name ${quoted(typeName)}, expected ${quoted(typePath)}, ` +
          'which matches field name path from root Object type',
      );
    }
    const entries = map.keys.map((key): [string, Json] => {
      if (typeof key !== 'string') throw notJson(`a map with ${kindOf(key)} keys`);
      this.#charge(key.length);
      const path = typeName === undefined ? typePath : `${typeName}.${key}`;
      return [key, this.convert(map.get(key) ?? null, path)];
    });
    return Object.fromEntries(entries);
  }

  #charge(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) throw new MutationError(`the patch exceeds ${BYTES_MAX} bytes`);
  }
}

function notJson(what: string): MutationError {
  return new MutationError(`the expression evaluated to a value that is not JSON: ${what}`);
}
