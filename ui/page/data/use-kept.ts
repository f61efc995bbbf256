/** State that a component has again when Back or Forward returns to it. */
import { useState, type Dispatch, type StateUpdater } from 'preact/hooks';
import { placeState } from './place';

/** Like `useState`. The name must be unique in the view; without one, nothing is kept. */
export function useKept<T>(name: string | undefined, initial: T): [T, Dispatch<StateUpdater<T>>] {
  const kept = placeState();
  const isKept = name !== undefined && kept.has(name);
  const [value, setValue] = useState(isKept ? (kept.get(name) as T) : initial);
  // The rows of a feed are without number, so one that was never touched leaves nothing.
  if (name !== undefined && (isKept || value !== initial)) kept.set(name, value);
  return [value, setValue];
}

/** Like `useRef`. */
export function useKeptRef<T>(name: string | undefined, initial: T): { current: T } {
  const [ref] = useKept(name, { current: initial });
  if (name !== undefined) placeState().set(name, ref);
  return ref;
}
