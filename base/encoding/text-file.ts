/** Decodes a text file: UTF-8, or UTF-16 with a byte order mark as Windows writes it. */

/** The bytes are in no supported encoding. The message never quotes them: they may be secret. */
export class TextEncodingError extends Error {
  override readonly name = 'TextEncodingError';
}

/** Returns the text without its byte order mark. Never guesses, and never replaces a character. */
export function decodeTextFile(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    const line = lineOf(new TextDecoder(encoding).decode(bytes), '\ufffd');
    const message = `line ${line}: invalid ${encoding}; save the file as UTF-8`;
    throw new TextEncodingError(message, { cause });
  }
  if (text.includes('\0')) {
    const problem = 'NUL character, as in UTF-16 without a byte order mark';
    throw new TextEncodingError(`line ${lineOf(text, '\0')}: ${problem}; save the file as UTF-8`);
  }
  return text;
}

/** Returns the number of the line on which `part` first occurs, counted from 1. */
export function lineOf(text: string, part: string): number {
  return text.slice(0, text.indexOf(part)).split(/\r\n?|\n/).length;
}

function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'UTF-16LE';
  return first === 0xfe && second === 0xff ? 'UTF-16BE' : 'UTF-8';
}
