/** Quotes a string as Go's `%q` does, which is how Kubernetes' messages show names and values. */

const NEEDS_ESCAPE = /["\\]|[^ \p{L}\p{M}\p{N}\p{P}\p{S}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '\x07': 'a',
  '\b': 'b',
  '\f': 'f',
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\v': 'v',
};

/** Printable characters of any script stay; controls and invisible ones are escaped. */
export function goQuote(text: string): string {
  return `"${text.replace(NEEDS_ESCAPE, (each) => `\\${SHORT_ESCAPES[each] ?? hexEscape(each)}`)}"`;
}

function hexEscape(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16);
  if (code < 0x80) return `x${hex.padStart(2, '0')}`;
  return code <= 0xffff ? `u${hex.padStart(4, '0')}` : `U${hex.padStart(8, '0')}`;
}
