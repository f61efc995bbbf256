/**
 * Signals that end with their parent. A signal with many listeners looks like a leak to node and
 * to readers, so the parent has one, however many children there are.
 */
import { ABORTED, sharedAbortController } from './shared-abort';

/** A signal of its own. Its owner ends it when what it was for is over. */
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
