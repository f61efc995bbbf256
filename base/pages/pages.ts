/** The routing and standard responses that a member's ports share with Go's HTTP server. */
import { posix } from 'node:path';
import { unescape } from 'node:querystring';

/** A complete response. */
export interface HttpAnswer {
  readonly status: number;
  readonly contentType?: string;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent with gzip, if the client accepts that. */
  readonly isCompressible?: boolean;
}

/** Finds the page at a path; undefined if there is none. */
export type WebPages = (
  path: string,
  query: URLSearchParams,
  method: string,
) => Promise<HttpAnswer | undefined>;

/** What a request asks for. */
export interface PageTarget {
  /** Decoded. */
  readonly path: string;
  /** Without the question mark. */
  readonly query: string;
}

export const PLAIN_TEXT = 'text/plain; charset=utf-8';

/** A failure with a line of text. */
export function errorPage(status: number, text: string, headers = {}): HttpAnswer {
  const all = { 'x-content-type-options': 'nosniff', ...headers };
  return { status, contentType: PLAIN_TEXT, body: `${text}\n`, headers: all };
}

export const EMPTY_PAGE: HttpAnswer = { status: 200, body: '' };
export const NOT_FOUND = errorPage(404, '404 page not found');
export const ONLY_GET = errorPage(405, 'Method Not Allowed', { allow: 'GET' });

const BAD_TARGET: HttpAnswer = {
  status: 400,
  contentType: PLAIN_TEXT,
  body: '400 Bad Request',
  headers: { connection: 'close' },
};

/**
 * Reads a request's target. Returns the response instead if the target is invalid or not clean.
 * `folder` is a path that is redirected to its form with a final slash.
 */
export function routeOf(method: string, url: string, folder?: string): PageTarget | HttpAnswer {
  if (url === '*') return method === 'OPTIONS' ? EMPTY_PAGE : { status: 400, body: '' };
  // Proxies send the absolute form.
  const [, given = '', query = ''] = /^(?:https?:\/\/[^/?]*)?([^?]*)\??(.*)$/is.exec(url) ?? [];
  if (/^[^/]|%(?![\da-f]{2})/i.test(given)) return BAD_TARGET;
  const path = unescape(given);
  const normal = posix.normalize(`/${path}`);
  const clean = normal === folder ? `${folder}/` : normal;
  return clean === path ? { path, query } : redirect(method, { path: clean, query });
}

/** A permanent redirect to another path of this server. */
function redirect(method: string, { path, query }: PageTarget): HttpAnswer {
  const location =
    encodeURI(path).replace(/[?#]/g, encodeURIComponent) +
    (query === '' ? '' : `?${query.replace(/[^!-~]/gu, encodeURIComponent)}`);
  const headers = { location };
  if (method !== 'GET' && method !== 'HEAD') return { status: 301, body: '', headers };
  const link = location
    .replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`)
    .replaceAll('&#38;', '&amp;');
  const body = `<a href="${link}">Moved Permanently</a>.\n\n`;
  return { status: 301, contentType: 'text/html; charset=utf-8', body, headers };
}

/** The response of a port that has only pages. */
export async function pageAt(pages: WebPages, method: string, url: string): Promise<HttpAnswer> {
  const route = routeOf(method, url);
  if ('status' in route) return route;
  return (await pages(route.path, new URLSearchParams(route.query), method)) ?? NOT_FOUND;
}
