/** Bytes as text that can be typed back: `\xNN` stands for a byte that would not be legible. */
import { isUtf8 } from 'node:buffer';
import { escapeLines } from './escape-controls';

const ESCAPE = /\\x([\da-fA-F]{2})/;
const ILLEGIBLE = /(?! )[\p{C}\p{Z}]|\\(?=x[\da-fA-F]{2})/gu;
const NOT_ASCII = /[^ -~]|\\(?=x[\da-fA-F]{2})/g;

/** Different bytes give different text. */
export function showBytes(bytes: Uint8Array): string {
  const encoding = isUtf8(bytes) ? 'utf8' : 'latin1';
  const escape = (text: string): string =>
    Buffer.from(text, encoding).toString('hex').replace(/../g, '\\x$&');
  const text = Buffer.from(bytes).toString(encoding);
  return text.replace(encoding === 'utf8' ? ILLEGIBLE : NOT_ASCII, escape);
}

/** A value for a person to read: text keeps its lines, and other bytes are escaped as in a key. */
export function showValue(bytes: Uint8Array): string {
  return isUtf8(bytes) ? escapeLines(Buffer.from(bytes).toString()) : showBytes(bytes);
}

/** The inverse of {@link showBytes}. */
export function parseBytes(text: string): Buffer {
  const parts = text.split(ESCAPE);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'hex')));
}

/**
 * A key for a program that passes it on: UTF-8 stays as it is. Only other bytes are escaped, and
 * the rare text that looks like their escaped form. So different keys still give different text.
 */
export function plainKey(key: Uint8Array): string {
  return isBinaryOrItsText(key) ? showBytes(key) : Buffer.from(key).toString();
}

function isBinaryOrItsText(bytes: Uint8Array): boolean {
  for (let rest: Buffer = Buffer.from(bytes); isUtf8(rest); rest = parseBytes(rest.toString())) {
    if (!ESCAPE.test(rest.toString())) return false;
  }
  return true;
}
