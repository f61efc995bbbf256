/** Conversions between Node's header representation and ours, and the header size limit. */
import { isUtf8 } from 'node:buffer';

/** Request headers by lower-case name, pseudo-headers included. */
export type Http2Headers = Readonly<Record<string, string | undefined>>;

/**
 * Limit on the headers of one request. nghttp2 closes the whole connection when one field exceeds
 * 64 KiB after Huffman coding, which is about this much text. Clients that honour the advertised
 * limit, as Go's do, fail only the oversized request.
 */
export const HEADER_BYTES_MAX = 80 * 1024;

/** HTTP/2 forbids these headers (RFC 9113 8.2.2), and Node throws for them. */
export const CONNECTION_HEADERS: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

/** Half of the 32 bytes that each field counts besides its name and value (RFC 9113 6.5.2). */
const OVERHEAD_BYTES = 16;
const NOT_ASCII = /[\u0080-\u00ff]/;

/** Returns the size of a list of alternating names and values. */
export function headerListBytes(raw: readonly string[]): number {
  let bytes = 0;
  for (const text of raw) bytes += text.length + OVERHEAD_BYTES;
  return bytes;
}

/**
 * Builds headers from alternating names and values, joining repeated fields. Node's `parsed` ones
 * serve as they are unless it has joined, dropped or misread a field.
 */
export function requestHeaders(
  parsed: Readonly<Record<string, unknown>>,
  raw: readonly string[],
  separator: (name: string) => string = () => ', ',
): Http2Headers {
  for (let at = 0; at < raw.length; at += 2) {
    const value = raw[at + 1] ?? '';
    const isVerbatim = parsed[raw[at] ?? ''] === value && !NOT_ASCII.test(value);
    if (!isVerbatim) return joinHeaders(raw, separator);
  }
  return parsed as Http2Headers;
}

function joinHeaders(raw: readonly string[], separator: (name: string) => string): Http2Headers {
  const headers = Object.create(null) as Record<string, string | undefined>;
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] ?? '';
    const value = decodeHeaderValue(raw[at + 1] ?? '');
    const earlier = headers[name];
    headers[name] = earlier === undefined ? value : earlier + separator(name) + value;
  }
  return headers;
}

/** Decodes a header as UTF-8, which Node has read as Latin-1. Invalid bytes become U+FFFD. */
export function decodeHeaderValue(value: string): string {
  return NOT_ASCII.test(value) ? Buffer.from(value, 'latin1').toString() : value;
}

/** Whether {@link decodeHeaderValue} loses nothing, so that no other bytes give the same text. */
export function isUtf8HeaderValue(value: string): boolean {
  return !NOT_ASCII.test(value) || isUtf8(Buffer.from(value, 'latin1'));
}

/** Encodes a response header so that Node, which writes Latin-1, puts UTF-8 on the wire. */
export function utf8HeaderValue(value: string | readonly string[]): string | string[] {
  return typeof value === 'string' ? byteString(value) : value.map(byteString);
}

function byteString(text: string): string {
  return /[\u0080-\uffff]/.test(text) ? Buffer.from(text).toString('latin1') : text;
}
