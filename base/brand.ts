/**
 * A `T` for which no other `T` stands in without a cast (a term for an index, say). The published
 * declarations omit the brand (`stripInternal`), so users of the package see a plain `T`.
 */
export type Brand<T, Name extends string> = T & {
  /** @internal */
  readonly __brand: Name;
};
