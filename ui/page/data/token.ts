/** The access token. It is in localStorage, because a cookie would go to every local port. */

const STORAGE_KEY = 'keelson-token';

/** For browsers that deny access to storage. */
let unsavedToken = '';

/** Moves the token out of the URL, so that bookmarks and screenshots do not contain it. */
export function adoptToken(event?: HashChangeEvent): void {
  // The page may have rewritten the address before the event arrives.
  const token = /^#token=([\w.~-]+)/.exec(new URL(event?.newURL || location.href).hash)?.[1];
  if (token === undefined) return;
  // The tab may show a copied link, which has only waited for the token.
  const { hash } = new URL(event?.oldURL ?? location.origin);
  history.replaceState(null, '', hash || '#/');
  try {
    localStorage.setItem(STORAGE_KEY, token);
  } catch {
    unsavedToken = token;
  }
}

/** Read for each request: opening a new link in one tab reconnects all others. */
export function currentToken(): string {
  try {
    return unsavedToken || (localStorage.getItem(STORAGE_KEY) ?? '');
  } catch {
    return '';
  }
}
