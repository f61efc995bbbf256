/** The messages between a test and a worker thread that serves its calls. */

/** From the test. */
export interface Call {
  readonly callId: number;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** From the thread. */
export type Reply =
  | { readonly kind: 'result'; readonly callId: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly callId: number; readonly error: Error }
  | { readonly kind: 'log'; readonly serverId: number; readonly line: string };

/** An interface that consists of methods. */
export type Methods<Calls> = Record<keyof Calls, (...args: never[]) => unknown>;
