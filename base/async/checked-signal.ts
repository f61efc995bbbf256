/** Abort signals whose cause, such as a deadline, can occur while no timer or callback runs. */

/**
 * Calls `check`, which may abort `signal`, before each read of the signal's state. It stays a
 * native signal, as `fetch` and `AbortSignal.any` require.
 */
export function checkBeforeReads(signal: AbortSignal, check: () => void): void {
  for (const name of ['aborted', 'reason']) {
    const get = (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
  const value = (): void => {
    if (signal.aborted) throw signal.reason;
  };
  Object.defineProperty(signal, 'throwIfAborted', { value, configurable: true, writable: true });
}
