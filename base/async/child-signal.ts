/**
 * Abort signals that follow a parent. Many listeners on one signal look like a leak to Node, so all
 * children share a single listener on the parent.
 */
import { ABORTED, sharedAbortController } from './shared-abort';

/** A child signal. Its owner calls `end` when the work is finished, which aborts it. */
export interface ChildSignal {
  readonly signal: AbortSignal;
  readonly end: () => void;
}

const families = new WeakMap<AbortSignal, Set<AbortController>>();

/** A signal that aborts when `parent` does, or before if its owner ends it. */
export function childSignal(parent: AbortSignal): ChildSignal {
  const child = sharedAbortController();
  const family = families.get(parent) ?? beginFamily(parent);
  if (parent.aborted) child.abort(ABORTED);
  else family.add(child);
  const end = (): void => {
    family.delete(child);
    child.abort(ABORTED);
  };
  return { signal: child.signal, end };
}

function beginFamily(parent: AbortSignal): Set<AbortController> {
  const family = new Set<AbortController>();
  families.set(parent, family);
  const abortAll = (): void => {
    for (const child of family) child.abort(ABORTED);
    family.clear();
  };
  parent.addEventListener('abort', abortAll, { once: true });
  return family;
}
