/** Sorts strings as Go does, which decides the order of the faults in a message. */
import { compareBytes, utf8 } from '../../base/encoding/bytes';

/** The strings in the order of their UTF-8 bytes. JavaScript's own order is that of UTF-16. */
export function goSorted(texts: Iterable<string>): string[] {
  return Array.from(texts, (text) => ({ text, bytes: utf8(text) }))
    .sort((a, b) => compareBytes(a.bytes, b.bytes))
    .map(({ text }) => text);
}
