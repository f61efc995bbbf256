/** One built-in kind's Go type, as the registry, storage and responses use it. */
import { assert } from '../../base/assert';
import { apiVersionOf, type GroupVersionKind, type JsonObject } from '../machinery/object';
import type { BuiltinTypes } from './builtin-types';
import { decodeTyped } from './decode';
import { respellQuantities } from './equal-quantities';
import type { StructType } from './go-types';
import { toForm } from './normal-form';
import { parseProtobuf, type ProtobufParseResult } from './protobuf/envelope';

/** Converts between the forms that `normal-form.ts` describes. The type is linked on first use. */
export class KindCodec {
  readonly #types: BuiltinTypes;
  readonly #kind: GroupVersionKind;
  #linked: StructType | undefined;

  constructor(types: BuiltinTypes, kind: GroupVersionKind) {
    this.#types = types;
    this.#kind = kind;
  }

  /** The object as the server's rules see it. */
  normalize<T extends JsonObject>(object: T): T {
    return toForm(this.#type, object, 'normal') as T;
  }

  /** The object as it is stored and served. */
  persist<T extends JsonObject>(object: T): T {
    return toForm(this.#type, object, 'persisted') as T;
  }

  /** The object as Go's JSON encoder writes it. */
  marshal<T extends JsonObject>(object: T): T {
    return toForm(this.#type, object, 'marshalled') as T;
  }

  /** `old` in the form to compare `current` with; see {@link respellQuantities}. */
  comparable<T extends JsonObject>(old: T, current: T): T {
    return respellQuantities(this.#type, old, current) as T;
  }

  /** Whether every known field has a value of its type. */
  isDecodable(object: JsonObject): boolean {
    return decodeTyped(this.#types, this.#kind, object).kind === 'decoded';
  }

  /** Whether the kind has this same type in an API version, as it has in some beta versions. */
  isSameIn(apiVersion: string): boolean {
    return this.#types.typeOfKind({ kind: this.#kind.kind, apiVersion }) === this.#type;
  }

  /** Parses an object of this kind, or of the kind that the bytes state. */
  parseProtobuf(bytes: Uint8Array): ProtobufParseResult {
    return parseProtobuf(this.#types, this.#kind, bytes);
  }

  get #type(): StructType {
    const { kind } = this.#kind;
    this.#linked ??= this.#types.typeOfKind({ kind, apiVersion: apiVersionOf(this.#kind) });
    assert(this.#linked !== undefined, 'a built-in kind has a Go type', { kind });
    return this.#linked;
  }
}
