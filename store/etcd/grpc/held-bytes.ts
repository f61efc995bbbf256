/** Accounts for the memory that all calls of a server hold, so that it can be bounded. */
export interface HeldBytes {
  /** The limit is reached, so calls should buffer as little as possible. */
  readonly isFull: boolean;
  /** Very little is held, so a call may buffer a burst. */
  readonly isNearlyEmpty: boolean;
  /** Counts bytes unconditionally. A negative number releases them. */
  hold(bytes: number): void;
  /** Counts bytes, or throws the error for the caller if they would exceed the limit. */
  take(bytes: number): void;
}
