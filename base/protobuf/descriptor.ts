/** What a `.proto` file says about a message, for code that handles messages of any type. */

/** The type of a field's values. */
export type FieldKind =
  | { readonly name: 'int64' | 'uint64' | 'uint32' | 'bool' | 'string' | 'bytes' }
  | { readonly name: 'id'; readonly isSigned: boolean }
  | { readonly name: 'enum'; readonly values: Readonly<Record<string, number>> }
  | { readonly name: 'message'; readonly type: MessageDescriptor };

export interface FieldDescriptor {
  readonly number: number;
  readonly protoName: string;
  readonly property: string;
  readonly kind: FieldKind;
  readonly isRepeated: boolean;
  readonly isInOneof: boolean;
  /** The value of the property when the field is absent. */
  readonly zero: unknown;
}

export interface MessageDescriptor {
  /** With its package. */
  readonly name: string;
  readonly fields: readonly FieldDescriptor[];
}
