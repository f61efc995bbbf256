/** The messages between a test and a worker thread that serves its calls. */

/** A call that the test sends to the thread. */
export interface Call {
  readonly callId: number;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** What the thread sends to the test: the outcome of a call, or a line of a server's log. */
export type Reply =
  | { readonly kind: 'result'; readonly callId: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly callId: number; readonly error: Error }
  | { readonly kind: 'log'; readonly serverId: number; readonly line: string };

/** An interface that consists of methods. */
export type Methods<Calls> = Record<keyof Calls, (...args: never[]) => unknown>;
