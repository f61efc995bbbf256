/**
 * Returns the user to where they were. The browser does that only for the document, which here
 * never scrolls, and whose elements a view replaces. So each step of the browser's history has a
 * place: the state of its components, its scroll positions and its focus.
 */

interface Focus {
  readonly href: string;
  /** Among the links with that address. */
  readonly index: number;
  /** Whether the link's row had the focus, and not the link. */
  readonly isRow: boolean;
}

interface Place {
  readonly state: Map<string, unknown>;
  /** By selector. */
  scrolls: Readonly<Record<string, number>>;
  focus?: Focus | undefined;
}

/** A place may hold a whole feed. */
const PLACES_MAX = 20;
/** A feed has other rows after a reload, so its position ends with the page. */
const LASTING_PANES = ['.tree', '.pane:not(.feed)'];
const PANES = [...LASTING_PANES, '.feed'];
const STORAGE_KEY = 'keelson-scrolls';

const places = new Map<string, Place>();
let current: { id: string; href: string; place: Place };
let restoring = new AbortController();

/** Call it before the first rendering, so that it hears of a step while the old view is there. */
export function trackPlaces(): void {
  enter();
  current.place.scrolls = scrollsBeforeReload();
  restore(current.place);
  addEventListener('hashchange', () => {
    current.href = location.href;
    if (history.state === current.id) return;
    current.place.scrolls = scrollsOf(PANES);
    current.place.focus = focusOf(document.activeElement);
    enter();
    restore(current.place);
  });
  // A link to the present address clears the state of its step, without a `hashchange`.
  addEventListener('popstate', () => {
    if (history.state === null && location.href === current.href)
      history.replaceState(current.id, '');
  });
  addEventListener('pagehide', () => {
    try {
      sessionStorage.setItem(
        STORAGE_KEY,
        JSON.stringify({ [current.id]: scrollsOf(LASTING_PANES) }),
      );
    } catch {
      // The browser denies access to storage, so a reload starts at the top.
    }
  });
}

/** The state of the components at the present step, by name. */
export function placeState(): Map<string, unknown> {
  return current.place.state;
}

function enter(): void {
  const id =
    typeof history.state === 'string'
      ? history.state
      : crypto.getRandomValues(new Uint32Array(2)).join();
  history.replaceState(id, '');
  const place = places.get(id) ?? { state: new Map(), scrolls: {} };
  places.delete(id);
  places.set(id, place);
  for (const old of [...places.keys()].slice(0, -PLACES_MAX)) places.delete(old);
  current = { id, href: location.href, place };
}

function scrollsBeforeReload(): Place['scrolls'] {
  try {
    const text = sessionStorage.getItem(STORAGE_KEY) ?? '{}';
    return (JSON.parse(text) as Record<string, Place['scrolls']>)[current.id] ?? {};
  } catch {
    return {};
  }
}

function scrollsOf(selectors: readonly string[]): Place['scrolls'] {
  const tops = selectors.map((it) => [it, document.querySelector(it)?.scrollTop ?? 0] as const);
  return Object.fromEntries(tops.filter(([, top]) => top > 0));
}

/** Without the navigation bar, whose links take the address of the last visit. */
function linksTo(href: string): HTMLAnchorElement[] {
  return [...document.querySelectorAll<HTMLAnchorElement>('main a')].filter(
    (link) => link.href === href,
  );
}

function focusOf(element: Element | null): Focus | undefined {
  const isRow = element?.matches('[data-row]:not(a)') === true;
  const link = isRow ? element.querySelector('a') : element;
  if (!(link instanceof HTMLAnchorElement && link.matches('main a'))) return undefined;
  return { href: link.href, index: linksTo(link.href).indexOf(link), isRow };
}

/** The content arrives later, so each step is tried until it succeeds or the user acts. */
function restore({ scrolls, focus }: Place): void {
  restoring.abort();
  const stop = (restoring = new AbortController());
  let steps = Object.entries(scrolls).map(
    ([selector, top]) =>
      () =>
        scrollTo(selector, top),
  );
  if (focus !== undefined) steps.push(() => focusOn(focus));
  const observer = new MutationObserver(() => {
    steps = steps.filter((step) => !step());
    if (steps.length === 0) stop.abort();
  });
  observer.observe(document.body, { subtree: true, childList: true, attributes: true });
  stop.signal.addEventListener('abort', () => observer.disconnect());
  for (const type of ['keydown', 'pointerdown', 'wheel']) {
    addEventListener(type, () => stop.abort(), { signal: stop.signal, passive: true });
  }
}

function scrollTo(selector: string, top: number): boolean {
  const pane = document.querySelector(selector);
  pane?.scrollTo(0, top);
  return pane !== null && Math.abs(pane.scrollTop - top) <= 1;
}

function focusOn({ href, index, isRow }: Focus): boolean {
  const link = linksTo(href)[index];
  const target = isRow ? link?.closest<HTMLElement>('[data-row]') : link;
  target?.focus({ preventScroll: true });
  return target === document.activeElement;
}
