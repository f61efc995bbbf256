/** Waiting that an `AbortSignal` ends. */

/** Each signal gets one listener: Node scans all of a signal's listeners to add or remove one. */
const listenersOf = new WeakMap<AbortSignal, { all: Set<() => void>; notifyAll: () => void }>();

/** Settles as `promise` does, or rejects with the reason of `signal` if that aborts first. */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const stopListening = onAbort(signal, reject);
    void promise.then(resolve, reject).finally(stopListening);
  });
}

/** Resolves once `signal` has aborted. */
export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => onAbort(signal, () => resolve()));
}

/** Calls `listener` with the reason, at once if `signal` has aborted. Returns its removal. */
export function onAbort(
  signal: AbortSignal | undefined,
  listener: (reason: unknown) => void,
): () => void {
  const notify = (): void => listener(signal?.reason);
  if (signal === undefined || signal.aborted) {
    if (signal !== undefined) notify();
    return () => undefined;
  }
  const shared = listenersOf.get(signal) ?? {
    all: new Set<() => void>(),
    notifyAll: (): void => shared.all.forEach((each) => each()),
  };
  listenersOf.set(signal, shared);
  const { all, notifyAll } = shared;
  if (all.size === 0) signal.addEventListener('abort', notifyAll, { once: true });
  all.add(notify);
  return () => {
    if (all.delete(notify) && all.size === 0) signal.removeEventListener('abort', notifyAll);
  };
}
