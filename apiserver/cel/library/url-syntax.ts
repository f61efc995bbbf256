/** URLs as Go's `net/url` reads them. The WHATWG `URL` normalizes, and accepts other texts. */
import { isIpv6 } from '../../machinery/addresses';
import type { Url } from '../values';
import { goQuoted } from './texts';

const BAD_ESCAPE = /%(?![\da-f]{2}).{0,2}/is;
const BAD_HOST_CHARACTER = /[^\w.~!$&'()*+,;=:[\]<>"%\x80-\uffff-]/;
const USER = /^[\w.:~!$&'()*+,;=%@-]*$/;
const ENCODED_PATH = /^[\w.~!$&'()*+,;=:@[\]%/-]*$/;

class UrlError extends Error {}

/**
 * Parses a URL, or returns an error message. The target of a `request` is absolute and has no
 * fragment, so `#` is an ordinary character in it.
 */
export function parseUrl(text: string, form: 'request' | 'reference'): Url | string {
  const [main, fragment = ''] = form === 'request' ? [text] : cut(text, '#');
  try {
    checkEscapes(fragment);
    const url = parseParts(main, form);
    return fragment === '' ? url : { ...url, text: `${url.text}#${escapedPath(fragment)}` };
  } catch (error) {
    if (error instanceof UrlError) return `parse ${goQuoted(text)}: ${error.message}`;
    throw error;
  }
}

function parseParts(text: string, form: 'request' | 'reference'): Url {
  if (/[\x00-\x1f\x7f]/.test(text)) throw new UrlError('net/url: invalid control character in URL');
  if (text === '') throw new UrlError('empty url');
  if (text.startsWith(':')) throw new UrlError('missing protocol scheme');
  const prefix = /^[a-z][-+.a-z\d]*:/i.exec(text)?.[0].toLowerCase() ?? '';
  const scheme = prefix.slice(0, -1);
  const [rest, query] = cut(text.slice(prefix.length), '?');
  const urlOf = (middle: string, host: string, path: string): Url => {
    const whole = prefix + middle + path + (query === undefined ? '' : `?${query}`);
    return { kind: 'url', text: whole, scheme, host, path, query: query ?? '' };
  };
  if (text === '*') return urlOf('', '', text);
  if (!rest.startsWith('/')) {
    if (scheme === '') throw new UrlError('invalid URI for request');
    return urlOf(rest, '', '');
  }
  const mayHaveHost = scheme !== '' || (form === 'reference' && !rest.startsWith('///'));
  const start = (mayHaveHost ? /^\/\/[^/]*/.exec(rest)?.[0] : undefined) ?? '';
  const host = hostOf(start.slice(2));
  const path = rest.slice(start.length);
  checkEscapes(path);
  return urlOf(start, host, escapedPath(path));
}

function hostOf(authority: string): string {
  const at = authority.lastIndexOf('@');
  const user = authority.slice(0, Math.max(0, at));
  const host = authority.slice(at + 1);
  const isLiteral = host.startsWith('[');
  const end = isLiteral ? host.lastIndexOf(']') + 1 : host.lastIndexOf(':');
  if (isLiteral && end === 0) throw new UrlError("missing ']' in host");
  const port = end === -1 ? '' : host.slice(end);
  if (!/^(:\d*)?$/.test(port)) throw new UrlError(`invalid port ${goQuoted(port)} after host`);
  checkEscapes(host);
  // Only a zone may escape ASCII.
  const [address] = cut(host, '%25');
  const escape = /%(?!25)[0-7]./.exec(isLiteral ? address : host)?.[0];
  if (escape !== undefined) throw new UrlError(`invalid URL escape ${goQuoted(escape)}`);
  const bad = BAD_HOST_CHARACTER.exec(host)?.[0];
  if (bad !== undefined) throw new UrlError(`invalid character ${goQuoted(bad)} in host name`);
  if (isLiteral ? !isIpv6(cut(address.slice(1), ']')[0]) : host.includes('[')) {
    throw new UrlError('invalid IP-literal');
  }
  if (!USER.test(user)) throw new UrlError('net/url: invalid userinfo');
  checkEscapes(user);
  return unescaped(host);
}

function cut(text: string, separator: string): readonly [before: string, after?: string] {
  const at = text.indexOf(separator);
  return at === -1 ? [text] : [text.slice(0, at), text.slice(at + separator.length)];
}

function checkEscapes(text: string): void {
  const bad = BAD_ESCAPE.exec(text)?.[0];
  if (bad !== undefined) throw new UrlError(`invalid URL escape ${goQuoted(bad)}`);
}

/** Whether two hexadecimal digits follow each `%`. */
export function hasValidEscapes(text: string): boolean {
  return !BAD_ESCAPE.test(text);
}

/** Decodes `%XX`. */
export function unescaped(text: string): string {
  return text.includes('%') ? Buffer.from(bytesOf(text), 'latin1').toString() : text;
}

/** The decoded bytes, each as one character. */
function bytesOf(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/%[\da-f]{2}/gi, (escape) => String.fromCharCode(parseInt(escape.slice(1), 16)));
}

/** A path keeps its spelling if that needs no more escapes; otherwise it is encoded again. */
function escapedPath(path: string): string {
  if (ENCODED_PATH.test(path)) return path;
  return bytesOf(path).replace(
    /[^\w.~$&+,/:;=@-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
}
