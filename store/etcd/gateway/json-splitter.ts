/**
 * Splits a request body into its JSON messages. As in etcd, they may follow each other with any
 * whitespace or none. Only brackets and strings are tracked here; the parser checks the syntax.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
const OPENING_BRACKET = 0x5b;
const CLOSING_BRACKET = 0x5d;
const NO_BYTES = Buffer.alloc(0);

/** Reassembles messages from the pieces of a body. */
export class JsonSplitter {
  /** One buffer, because a list of tiny pieces would take a hundred times their size. */
  #buffer = NO_BYTES;
  #bytes = 0;
  #depth = 0;
  #place: 'outside' | 'string' | 'escape' = 'outside';

  /** The size of the incomplete message. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds a piece, and yields the messages that it completes. */
  *push(piece: Buffer): Generator<string> {
    let start = 0;
    for (let end = this.#endIn(piece, 0); end !== undefined; end = this.#endIn(piece, end)) {
      this.#append(piece.subarray(start, end));
      start = end;
      yield this.rest();
    }
    this.#append(piece.subarray(start));
  }

  /** Removes and returns the text after the last complete message. */
  rest(): string {
    const text = this.#buffer.toString('utf8', 0, this.#bytes);
    this.#buffer = NO_BYTES;
    this.#bytes = 0;
    return text;
  }

  /** Copies the bytes, so that they do not retain the buffer they arrived in (R94). */
  #append(bytes: Buffer): void {
    const length = this.#bytes + bytes.length;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.#bytes);
      this.#buffer = larger;
    }
    this.#bytes += bytes.copy(this.#buffer, this.#bytes);
  }

  /** The offset after the brace that closes the current message. */
  #endIn(piece: Buffer, start: number): number | undefined {
    for (let at = start; at < piece.length; at++) {
      const byte = piece[at];
      if (this.#place === 'escape') this.#place = 'string';
      else if (this.#place === 'string') {
        if (byte === BACKSLASH) this.#place = 'escape';
        else if (byte === QUOTE) this.#place = 'outside';
      } else if (byte === QUOTE) this.#place = 'string';
      else if (byte === OPENING_BRACE || byte === OPENING_BRACKET) this.#depth++;
      else if ((byte === CLOSING_BRACE || byte === CLOSING_BRACKET) && --this.#depth <= 0)
        return at + 1;
    }
    return undefined;
  }
}
