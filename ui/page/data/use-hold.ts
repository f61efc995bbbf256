/** Keeps live content still while it is being read. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useKept, useKeptRef } from './use-kept';
import type { Live } from './use-live';

/** The pause state of one scrolling pane. */
export interface Hold {
  readonly pane: RefObject<HTMLDivElement | null>;
  /** Whether the user has paused the pane or scrolled it. */
  readonly isPaused: boolean;
  /** Whether it is paused or the pointer moves over it, so that a click hits the row it aims at. */
  readonly isHeld: boolean;
  readonly pause: () => void;
  readonly resume: () => void;
  readonly onScroll: () => void;
  readonly onPointerMove: () => void;
}

const POINTER_REST_MS = 1000;

/** Resumes when `key` changes. With `keptAs`, Back returns to a paused pane. */
export function useHold(key: string, keptAs?: string): Hold {
  const pane = useRef<HTMLDivElement>(null);
  const pointerTimer = useRef<number | undefined>(undefined);
  const [isRequested, setRequested] = useKept(keptAs && `${keptAs} paused`, false);
  const [isScrolled, setScrolled] = useKept(keptAs && `${keptAs} scrolled`, false);
  const [isPointing, setPointing] = useState(false);
  const resume = (): void => {
    pane.current?.scrollTo(0, 0);
    // A row that kept the focus would pause again when the window is next activated.
    pane.current?.querySelector<HTMLElement>(':focus')?.blur();
    setRequested(false);
    setScrolled(false);
    setPointing(false);
  };
  const heldKey = useRef(key);
  useLayoutEffect(() => {
    if (heldKey.current !== key) resume();
    heldKey.current = key;
  }, [key]);
  return {
    pane,
    isPaused: isRequested || isScrolled,
    isHeld: isRequested || isScrolled || isPointing,
    pause: () => setRequested(true),
    resume,
    onScroll: () => setScrolled((pane.current?.scrollTop ?? 0) > 0),
    onPointerMove: () => {
      setPointing(true);
      clearTimeout(pointerTimer.current);
      pointerTimer.current = setTimeout(() => setPointing(false), POINTER_REST_MS);
    },
  };
}

/** `live` as it was when the hold began. The first result of a new query always gets through. */
export function useHeld<T>(live: Live<T>, { isHeld }: Hold, keptAs?: string): Live<T> {
  const shown = useKeptRef(keptAs, live);
  const isNewQuery = live.value === undefined || shown.current.value === undefined;
  if (!isHeld || isNewQuery) shown.current = live;
  return shown.current;
}
