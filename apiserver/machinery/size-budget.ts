/**
 * Bounds what a request becomes. Its body is limited, but a few bytes can stand for much more: an
 * empty item gets the fields of its type, and a default is filled in wherever it is missing.
 */
import { isJsonArray, isJsonObject } from './json';
import type { Json, JsonObject } from './object';
import { ApiError } from './status';

/** A value takes at least two bytes, so the 1.5 MiB that etcd stores hold fewer than this. */
export const OBJECT_VALUES_MAX = 800_000;

/** The characters of an object's strings and field names. */
export const OBJECT_TEXT_MAX = 16 * 1024 * 1024;

/** The 413 of a {@link SizeBudget}. */
export class TooLarge extends ApiError {
  constructor(subject: string, limit: string) {
    const message = `Request entity too large: ${subject} would exceed the limit of ${limit}`;
    super({ code: 413, reason: 'RequestEntityTooLarge', message });
  }
}

/** Counts values and text, and throws {@link TooLarge} as soon as either is above its limit. */
export class SizeBudget {
  readonly #subject: string;
  readonly #valuesMax: number;
  readonly #textMax: number;
  #values = 0;
  #text = 0;

  /** `subject` says in the error what is counted. The budget is that of `objects` objects. */
  constructor(subject: string, objects = 1) {
    this.#subject = subject;
    this.#valuesMax = objects * OBJECT_VALUES_MAX;
    this.#textMax = objects * OBJECT_TEXT_MAX;
  }

  /** The part of one object's budget that is spent. */
  get spent(): number {
    return Math.max(this.#values / OBJECT_VALUES_MAX, this.#text / OBJECT_TEXT_MAX);
  }

  /** Counts a value with all that is in it. One that occurs in many places counts in each. */
  spendOn(value: Json | undefined, name = ''): void {
    if (value === undefined) return;
    this.#text += name.length + (typeof value === 'string' ? value.length : 0);
    if (++this.#values > this.#valuesMax) {
      throw new TooLarge(this.#subject, `${this.#valuesMax} values`);
    }
    if (this.#text > this.#textMax) {
      throw new TooLarge(this.#subject, `${this.#textMax} characters`);
    }
    if (typeof value !== 'object') return;
    if (isJsonArray(value)) for (const item of value) this.spendOn(item);
    else if (isJsonObject(value)) for (const field in value) this.spendOn(value[field], field);
  }
}

/** The budget for the zero values and defaults that one step adds to an object. */
export function defaultsBudget(): SizeBudget {
  return new SizeBudget("the object's defaults");
}

/**
 * Throws if an object is too large to work on. A stored one that is above the limit may stay as
 * large as it is, so that its finalizers can be removed.
 */
export function checkObjectSize(object: JsonObject, stored?: JsonObject): void {
  try {
    spentOn(object, 1);
  } catch (error) {
    if (stored === undefined || !(error instanceof TooLarge)) throw error;
    spentOn(object, Math.max(1, Math.ceil(spentOn(stored, Infinity))));
  }
}

/** Leaves out `managedFields`, which repeats the names of the other fields. */
function spentOn(object: JsonObject, objects: number): number {
  const budget = new SizeBudget('the object', objects);
  for (const name in object) {
    const value = object[name];
    if (name !== 'metadata' || !isJsonObject(value)) budget.spendOn(value, name);
    else for (const field in value) if (field !== 'managedFields') budget.spendOn(value[field]);
  }
  return budget.spent;
}
