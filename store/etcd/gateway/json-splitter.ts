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

/** Reassembles messages from the pieces of a body. */
export class JsonSplitter {
  #pieces: Buffer[] = [];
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
      this.#pieces.push(piece.subarray(start, end));
      start = end;
      yield this.rest();
    }
    // Copy a remainder, so that it does not retain the whole piece (R94).
    this.#pieces.push(start === 0 ? piece : Buffer.from(piece.subarray(start)));
    this.#bytes += piece.length - start;
  }

  /** Removes and returns the text after the last complete message. */
  rest(): string {
    const text = Buffer.concat(this.#pieces).toString();
    this.#pieces = [];
    this.#bytes = 0;
    return text;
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
