/**
 * The request headers of one connection, in HPACK (RFC 7541). As in Go's gRPC client, a field
 * enters the dynamic table with its first use, and later requests refer to it.
 */

/** The index of the newest field in the dynamic table (section 2.3.3). */
const NEWEST_FIELD = 62;
/** So many fit into the table's 4,096 bytes without an eviction, and each index into one byte. */
const FIELDS_MAX = 45;

/** Encodes the headers of gRPC calls. Each block must be sent, and in this order. */
export class HeaderTable {
  readonly #authority: string;
  readonly #timeout: string | undefined;
  /** The server's dynamic table, newest first. */
  readonly #fields: string[] = [];
  /** The blocks that only refer to the table, by path. */
  readonly #blocks = new Map<string, Buffer>();

  constructor(authority: string, timeout: string | undefined) {
    this.#authority = authority;
    this.#timeout = timeout;
  }

  encode(path: string): Buffer {
    const known = this.#blocks.get(path);
    if (known !== undefined) return known;
    const fields = Object.entries({
      ':method': 'POST',
      ':scheme': 'http',
      ':path': path,
      ':authority': this.#authority,
      'content-type': 'application/grpc',
      'user-agent': 'keelson-bench',
      te: 'trailers',
      ...(this.#timeout !== undefined && { 'grpc-timeout': this.#timeout }),
    });
    const block = Buffer.concat(fields.map(([name, value]) => this.#encodeField(name, value)));
    // A new field shifts the indexes of all others.
    if (block.length > fields.length) this.#blocks.clear();
    else this.#blocks.set(path, block);
    return block;
  }

  #encodeField(name: string, value: string): Buffer {
    const field = `${name} ${value}`;
    const at = this.#fields.indexOf(field);
    if (at >= 0) return Buffer.of(0x80 | (NEWEST_FIELD + at));
    if (this.#fields.unshift(field) > FIELDS_MAX) throw new Error('The header table is full');
    return Buffer.concat([Buffer.of(0x40), encodeText(name), encodeText(value)]);
  }
}

/** The text is shorter than 127 bytes. */
function encodeText(text: string): Buffer {
  return Buffer.from(String.fromCharCode(text.length) + text);
}
