/** Absolute URLs and absolute paths (k8s: apiserver/pkg/cel/library/urls.go). */
import { mapOf } from '../collections';
import { EvaluationError, type CelMap, type Library, type Url } from '../values';
import { hasValidEscapes, parseUrl, unescaped } from './url-syntax';

function isUrl(text: string): boolean {
  return typeof parseUrl(text, 'request') !== 'string';
}

/** k8s: what is valid as the target of a request is parsed again, to split off its fragment. */
function urlOf(text: string): Url {
  const target = parseUrl(text, 'request');
  const url = typeof target === 'string' ? target : parseUrl(text, 'reference');
  if (typeof url !== 'string') return url;
  throw new EvaluationError(`URL parse error during conversion from string: ${url}`);
}

const port = /:(\d*)$/;

function queryOf({ query }: Url): CelMap {
  const values = new Map<string, string[]>();
  for (const pair of query.replaceAll('+', ' ').split('&')) {
    if (pair === '' || pair.includes(';') || !hasValidEscapes(pair)) continue;
    const end = pair.includes('=') ? pair.indexOf('=') : pair.length;
    const name = unescaped(pair.slice(0, end));
    const value = unescaped(pair.slice(end + 1));
    values.getOrInsert(name, []).push(value);
  }
  return mapOf([...values]);
}

/** `url`, `isURL` and the accessors of a URL. */
export const urlFunctions: Library = {
  'url(string): url': urlOf,
  'isURL(string): bool': isUrl,
  'url.getScheme(): string': ({ scheme }: Url) => scheme,
  'url.getHost(): string': ({ host }: Url) => host,
  'url.getHostname(): string': ({ host }: Url) =>
    host.replace(port, '').replace(/^\[(.*)\]$/, '$1'),
  'url.getPort(): string': ({ host }: Url) => port.exec(host)?.[1] ?? '',
  'url.getEscapedPath(): string': ({ path }: Url) => path,
  'url.getQuery(): map<string, list<string>>': {
    metered: (spend) => (url: Url) => {
      spend(url.query.length / 2);
      return queryOf(url);
    },
  },
};
