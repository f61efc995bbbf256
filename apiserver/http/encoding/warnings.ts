/** `Warning` headers, which clients show to their users (K38). */

/** If a response's warnings exceed their limit, each is cut to this many characters. */
const TRUNCATED_LENGTH = 256;

/** Collects the warnings of one request, each text once, within a limit. */
export class Warnings {
  readonly #bytesMax: number;
  readonly #texts = new Set<string>();
  #bytes = 0;
  #truncatedBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Adds a text. As in Kubernetes, the one that crosses the limit is the last. */
  add(text: string): void {
    if (text === '' || this.#texts.has(text) || this.#truncatedBytes >= this.#bytesMax) return;
    this.#texts.add(text);
    this.#bytes += Buffer.byteLength(text);
    this.#truncatedBytes += Buffer.byteLength(truncated(text));
  }

  /** The values of the response's `warning` headers. The transport writes them as UTF-8. */
  headers(): readonly string[] {
    if (this.#texts.size === 0) return [];
    const isOver = this.#bytes > this.#bytesMax;
    return Array.from(this.#texts, (text) => warningHeader(isOver ? truncated(text) : text));
  }
}

function truncated(text: string): string {
  const characters = Array.from(text.slice(0, 2 * TRUNCATED_LENGTH));
  return characters.slice(0, TRUNCATED_LENGTH).join('');
}

/** `299 - "text"` (RFC 7234 5.5). Control characters become spaces: terminals show this text. */
function warningHeader(text: string): string {
  return `299 - "${text.replace(/\p{Cc}+/gu, ' ').replace(/[\\"]/g, '\\$&')}"`;
}
