/**
 * Walks a program's state to find out which encoding restores it exactly (R49).
 *
 * Both `JSON.stringify` and `v8.serialize` change some values silently. So only what is known to
 * survive is accepted, and the survey lists what `state-codec.ts` must put back itself.
 *
 * Being frozen, sealed or read-only is not part of a state, as for `structuredClone`. A program may
 * return a frozen copy from `snapshot`, and change what `restore` gets.
 */
import { isDeepStrictEqual, types } from 'node:util';
import { isOptions, show } from '../../base/arguments/check-fields';

/** `v8.deserialize` recurses, and must not run out of stack where `v8.serialize` did not. */
const DEPTH_MAX = 1_000;
const NATIVE_CLASS = /^function (\w+)\(\) \{ \[native code\] \}$/;
const VIEW_CLASS = /^(Buffer|DataView|(Big)?(Int|Uint)\d+(Clamped)?Array|Float(16|32|64)Array)$/;

/** The result of {@link surveyState}. */
export interface Survey {
  /** Describes the first part that JSON would change; undefined if there is none. */
  readonly beyondJson: string | undefined;
  /** The objects without a prototype, to which `v8.deserialize` gives one. */
  readonly bare: readonly object[];
}

/** Throws a `TypeError` that names the first part which no encoding restores exactly. */
export function surveyState(state: unknown): Survey {
  const walk = new Walk();
  walk.visit(state);
  walk.finish();
  return walk;
}

class Walk implements Survey {
  beyondJson: string | undefined;
  readonly bare: object[] = [];
  readonly #path: string[] = [];
  readonly #seen = new Set<object>();
  readonly #classes = new Map<object, string | undefined>();
  readonly #ranges = new Map<ArrayBufferLike, { start: number; end: number }[]>();
  #depth = 0;

  visit(value: unknown): void {
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) return;
    if (typeof value === 'function' || typeof value === 'symbol') this.#reject(show(value));
    if (typeof value !== 'object') {
      if (!Number.isFinite(value) || Object.is(value, -0)) this.#exceedJson(() => show(value));
    } else if (this.#seen.size === this.#seen.add(value).size) {
      this.#exceedJson(() => 'a shared reference');
    } else {
      this.#visitObject(value);
    }
  }

  /** The checks that need the whole state. */
  finish(): void {
    if (this.beyondJson !== undefined && this.#depth > DEPTH_MAX) {
      this.#reject(`nested more than ${DEPTH_MAX} levels deep`);
    }
    for (const ranges of this.#ranges.values()) {
      ranges.sort((x, y) => x.start - y.start);
      if (ranges.some(({ start }, i) => start < (ranges[i - 1]?.end ?? 0))) {
        this.#reject('a state in which two byte arrays share memory');
      }
    }
  }

  #visitObject(value: object): void {
    if (types.isProxy(value)) this.#reject('a Proxy');
    const name = this.#classOf(value);
    if (name === 'Array' && Array.isArray(value)) {
      this.#visitProperties(value);
    } else if ((name === 'Object' || name === 'none') && isOptions(value)) {
      if (name === 'none') {
        this.bare.push(value);
        this.#exceedJson(() => 'an object without a prototype');
      }
      this.#visitProperties(value);
    } else {
      this.#exceedJson(() => show(value));
      this.#visitBuiltIn(value, name);
    }
  }

  #visitProperties(value: object): void {
    const [symbol] = Object.getOwnPropertySymbols(value);
    if (symbol !== undefined) this.#reject(`an object with the key ${show(symbol)}`);
    const keys = Object.getOwnPropertyNames(value);
    if (Array.isArray(value)) {
      // The indexes come first, then "length", then any other key.
      const at = keys.lastIndexOf('length');
      if (at !== value.length || keys.length > at + 1) {
        this.#exceedJson(() => 'an array with holes or named properties');
      }
      keys.splice(at, 1);
    }
    for (const key of keys) {
      const property = Object.getOwnPropertyDescriptor(value, key) ?? {};
      this.#enter(key);
      if (property.writable === undefined) this.#reject('a getter or setter');
      if (property.enumerable !== true) this.#reject('not enumerable');
      this.visit(property.value);
      this.#path.pop();
    }
  }

  #visitBuiltIn(value: object, name: string | undefined): void {
    if (ArrayBuffer.isView(value) && VIEW_CLASS.test(name ?? '')) {
      this.#visitView(value);
      return;
    }
    let ownKeys = 0;
    if ((name === 'Map' && types.isMap(value)) || (name === 'Set' && types.isSet(value))) {
      let position = 0;
      for (const entry of value.entries()) {
        this.#enter(`<entry ${position++}>`);
        this.visit(entry[0]);
        if (name === 'Map') this.visit(entry[1]);
        this.#path.pop();
      }
    } else if (name === 'RegExp' && types.isRegExp(value)) {
      if (!Object.is(value.lastIndex, 0)) this.#reject('a RegExp whose lastIndex is not 0');
      ownKeys = 1;
    } else if (name === 'ArrayBuffer' && types.isArrayBuffer(value)) {
      this.#claim(value, 0, value.byteLength);
    } else if (name !== 'Date' || !types.isDate(value)) {
      this.#reject(`an instance of a class: ${show(value)}`);
    }
    if (Reflect.ownKeys(value).length > ownKeys) this.#reject(`a ${name} with properties`);
  }

  /**
   * A view stands for its elements. Node.js decides where in a pool a `Buffer` is, and its clone or
   * a typed array over it is in that pool too.
   */
  #visitView(view: ArrayBufferView): void {
    const { buffer, byteOffset, byteLength } = view;
    // Listing the keys of a typed array would make a string for each element.
    const hasProperties = types.isTypedArray(view)
      ? !isDeepStrictEqual(view, view.subarray())
      : Reflect.ownKeys(view).length > 0;
    if (hasProperties) this.#reject('a byte array with properties');
    this.#claim(buffer, byteOffset, byteLength);
  }

  #claim(buffer: ArrayBufferLike, start: number, length: number): void {
    if (types.isSharedArrayBuffer(buffer) || buffer.resizable) {
      this.#reject('shared or resizable memory');
    }
    if (length === 0) return;
    this.#ranges.getOrInsert(buffer, []).push({ start, end: start + length });
  }

  /** The name of its built-in class, 'none' without a prototype, or else undefined. */
  #classOf(value: object): string | undefined {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === null) return 'none';
    if (!this.#classes.has(prototype)) this.#classes.set(prototype, builtInName(prototype));
    return this.#classes.get(prototype);
  }

  #enter(key: string): void {
    this.#depth = Math.max(this.#depth, this.#path.push(key));
  }

  #exceedJson(found: () => string): void {
    this.beyondJson ??= this.#describe(found());
  }

  #reject(found: string): never {
    throw new TypeError(`${this.#describe(found)}, which cannot be restored exactly`);
  }

  /** Describes the current part for a message, such as "snapshot().jobs[0] is a Proxy". */
  #describe(found: string): string {
    const steps = this.#path.map((key) => (/^\d+$/.test(key) ? `[${key}]` : `.${key}`));
    return `snapshot()${steps.join('')} is ${found}`;
  }
}

/** The name of a built-in class. Prototypes cannot be compared: jest mixes two realms. */
function builtInName(prototype: object): string | undefined {
  if (prototype === Buffer.prototype) return 'Buffer';
  const maker: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
  if (typeof maker !== 'function' || maker.prototype !== prototype) return undefined;
  return NATIVE_CLASS.exec(Function.prototype.toString.call(maker))?.[1];
}
