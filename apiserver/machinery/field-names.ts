/**
 * The names that the accessors and combinators accept. They treat an unknown field as absent, so a
 * misspelt name would silently disable a check.
 *
 * A path into a typed object must follow its type. In untyped JSON, each name must be a field of
 * Kubernetes that can occur below the previous one. Map keys and names of type `string` are free.
 */
import type { FieldsBelow } from './generated/fields';
import type { Json, JsonObject } from './object';

/** The name of a field of any built-in type, or in `tools/generate-api/other-fields.ts`. */
export type FieldName = keyof FieldsBelow;

/** A label or annotation with a prefix, which cannot be mistaken for a field. */
export type PrefixedKey = `${string}/${string}`;

/** `Path` if `Value` can have it; otherwise the allowed names, which the compiler then reports. */
export type PathIn<Value, Path extends Names> =
  Path extends Allowed<Value, Path, FieldName> ? Path : Allowed<Value, Path, FieldName>;

/** A function that reads the value at a checked path. */
export type Accessor<Result> = <Value extends Json | undefined, const Path extends Names>(
  value: Value,
  ...path: PathIn<Value, Path>
) => Result;

/** `Name` if it is a field, or computed like the key of a map. */
export type Field<Name extends string> = string extends Name
  ? Name
  : Name extends FieldName
    ? Name
    : never;

/** An object whose keys are field names. Only those given are looked up, which is cheap. */
export type ByField<Name extends string, Value> = {
  readonly [Key in Name]: string extends Key
    ? Value
    : Key extends FieldName | PrefixedKey
      ? Value
      : never;
};

/** `Path` if it consists of field names and dots. */
export type DottedPath<Path extends string> = string extends Path
  ? Path
  : Steps<Path> extends FieldName
    ? Path
    : never;

type Steps<Path> = Path extends `${infer Name}.${infer Rest}` ? Name | Steps<Rest> : Path;

type Names = readonly string[];

/** The names allowed at each step. `Untyped` holds those of the first, if `Value` does not tell. */
type Allowed<Value, Path, Untyped> = Path extends readonly [infer Name, ...infer Rest]
  ? readonly [
      string extends Name
        ? string
        : KeyOf<Opened<Value>, Name extends PrefixedKey ? string : Untyped>,
      ...Allowed<Child<Opened<Value>, Name>, Rest, Below<Name, Untyped>>,
    ]
  : Path extends readonly [...infer Start, infer Name]
    ? readonly [...Allowed<Value, Start, Untyped>, string extends Name ? string : FieldName]
    : Path extends readonly []
      ? readonly []
      : Names;

/** A type with only the fields that all kinds share stands for an object of any kind. */
type Opened<Value> = Value extends JsonObject
  ? keyof Value extends 'apiVersion' | 'kind' | 'metadata'
    ? JsonObject
    : Value
  : never;

type KeyOf<Value, Untyped> = Value extends JsonObject
  ? string extends keyof Value
    ? Json extends Value[string]
      ? Untyped
      : string
    : keyof Value
  : never;

type Child<Value, Name> = string extends Name
  ? Json
  : Value extends JsonObject
    ? Value[Name & keyof Value]
    : never;

/** The names allowed below `Name`. Below a map key any is, even if a field has the key's name. */
type Below<Name, Siblings> = string extends Siblings
  ? string
  : Name extends FieldName
    ? FieldsBelow[Name]
    : FieldName;
