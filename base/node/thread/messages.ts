/** The messages between a caller and the thread or process that serves its calls. */

/** A call of a method. */
export interface Call {
  readonly callId: number;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** How a call has ended. */
export type Outcome =
  | { readonly kind: 'result'; readonly callId: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly callId: number; readonly error: Error };

/** What a thread sends to the test: the outcome of a call, or a line of a server's log. */
export type Reply =
  Outcome | { readonly kind: 'log'; readonly serverId: number; readonly line: string };

/** An interface that consists of methods. */
export type Methods<Calls> = Record<keyof Calls, (...args: never[]) => unknown>;
