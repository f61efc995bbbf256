/** Values that may be missing (cel-go: cel/library.go). */
import { schemaOf } from '../collections';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  none,
  optionalOf,
  type CelList,
  type CelValue,
  type Library,
  type Optional,
} from '../values';
import { TIMESTAMP_MIN } from './ranges';
import { errorTextOf } from './texts';

function present({ value }: Optional): CelValue {
  if (value === undefined) throw new EvaluationError('optional.none() dereference');
  return value;
}

function isZero(value: CelValue): boolean {
  // k8s: the lists and maps of a custom resource do not say whether they are empty.
  if (schemaOf(value) !== undefined) return false;
  if (isList(value) || typeof value === 'string' || value instanceof Uint8Array) {
    return value.length === 0;
  }
  if (isMap(value)) return value.keys.length === 0;
  if (isKind(value, 'uint')) return value.value === 0n;
  if (isKind(value, 'duration')) return value.nanos === 0n;
  if (isKind(value, 'timestamp')) return value.nanos === TIMESTAMP_MIN;
  return value === null || value === false || value === 0n || value === 0;
}

function withValue(optionals: CelList): CelList {
  return optionals.flatMap((item) => {
    if (isKind(item, 'optional')) return item.value === undefined ? [] : [item.value];
    throw new EvaluationError(`value ${errorTextOf(item)} is not optional`);
  });
}

/** The constructors and methods of optionals. */
export const optionalFunctions: Library = {
  'optional::of(A): optional<A>': optionalOf,
  'optional::ofNonZeroValue(A): optional<A>': (value: CelValue) =>
    isZero(value) ? none : optionalOf(value),
  'optional::none(): optional<A>': () => none,
  'optional::unwrap(list<optional<A>>): list<A>': withValue,
  'list<optional<A>>.unwrapOpt(): list<A>': withValue,
  'optional<A>.hasValue(): bool': ({ value }: Optional) => value !== undefined,
  'optional<A>.value(): A': present,
  'list<A>.first(): optional<A>': (list: CelList) => optionalOf(list[0]),
  'list<A>.last(): optional<A>': (list: CelList) => optionalOf(list.at(-1)),
};
