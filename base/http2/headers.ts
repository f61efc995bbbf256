/** Headers as HTTP/2 packs them (HPACK, RFC 7541). */
import { bytesId } from '../encoding/bytes';
import { Http2Error } from './frames';
import { decodeHuffman } from './huffman';

/** By lower-case names; what came several times is one text. */
export type Http2Headers = Readonly<Record<string, string | undefined>>;

interface Field {
  readonly name: string;
  readonly value: string;
}

/** What both sides know from the start, from 1 on (appendix A). */
const STATIC_FIELDS: readonly Field[] = [
  ':authority,:method GET,:method POST,:path /,:path /index.html,:scheme http,:scheme https',
  ':status 200,:status 204,:status 206,:status 304,:status 400,:status 404,:status 500',
  'accept-charset,accept-encoding gzip; deflate,accept-language,accept-ranges,accept',
  'access-control-allow-origin,age,allow,authorization,cache-control,content-disposition',
  'content-encoding,content-language,content-length,content-location,content-range,content-type',
  'cookie,date,etag,expect,expires,from,host,if-match,if-modified-since,if-none-match,if-range',
  'if-unmodified-since,last-modified,link,location,max-forwards,proxy-authenticate',
  'proxy-authorization,range,referer,refresh,retry-after,server,set-cookie',
  'strict-transport-security,transfer-encoding,user-agent,vary,via,www-authenticate',
]
  .join(',')
  .split(',')
  .map((line) => {
    const [name = '', ...value] = line.split(' ');
    return { name, value: value.join(' ').replace(';', ',') };
  });

/** Of the fields that a client has the server remember; the default, which nobody changes. */
const TABLE_BYTES_MAX = 4_096;
/** What a field costs beside its texts, as the RFC counts. */
const FIELD_BYTES = 32;
/** Of all headers of a request, unpacked: a few bytes may stand for very much. */
export const HEADER_BYTES_MAX = 64 * 1024;

/** Unpacks the headers of one connection, each block in its order. */
export class HeaderDecoder {
  /** What the last block holds, unpacked. */
  bytes = 0;
  /** The newest is the last. */
  readonly #remembered: Field[] = [];
  #rememberedBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  readonly #separator: (name: string) => string;
  #block: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** `separator` joins what came several times. */
  constructor(separator: (name: string) => string = () => ', ') {
    this.#separator = separator;
  }

  /** The headers of a block; an {@link Http2Error} if it has none. */
  decode(block: Uint8Array): Http2Headers {
    this.#block = block;
    this.#at = 0;
    const headers: Record<string, string> = {};
    this.bytes = 0;
    while (this.#at < block.length) {
      const field = this.#next();
      if (field === undefined) continue;
      const { name, value } = field;
      this.bytes += bytesOf(field);
      if (this.bytes > HEADER_BYTES_MAX)
        throw new Http2Error('enhanceYourCalm', 'too many headers');
      const before = Object.hasOwn(headers, name) ? headers[name] : undefined;
      headers[name] = before === undefined ? value : before + this.#separator(name) + value;
    }
    return headers;
  }

  /** Undefined for what is no field. */
  #next(): Field | undefined {
    const first = this.#block[this.#at] ?? 0;
    if (first >= 0x80) return this.#field(this.#integer(7));
    if (first >= 0x40) {
      const field = this.#literal(this.#integer(6));
      this.#remember(field);
      return field;
    }
    if (first < 0x20) return this.#literal(this.#integer(4));
    this.#tableBytesMax = this.#integer(5);
    if (this.#tableBytesMax > TABLE_BYTES_MAX) throw malformed('a table that is too large');
    this.#forget();
    return undefined;
  }

  #literal(index: number): Field {
    const name = index === 0 ? this.#text() : this.#field(index).name;
    return { name, value: this.#text() };
  }

  #field(index: number): Field {
    const remembered = this.#remembered;
    const field =
      index <= STATIC_FIELDS.length
        ? STATIC_FIELDS[index - 1]
        : remembered[remembered.length - (index - STATIC_FIELDS.length)];
    if (field === undefined) throw malformed(`field ${index}, which nobody knows`);
    return field;
  }

  #remember(field: Field): void {
    this.#remembered.push(field);
    this.#rememberedBytes += bytesOf(field);
    this.#forget();
  }

  #forget(): void {
    while (this.#rememberedBytes > this.#tableBytesMax) {
      this.#rememberedBytes -= bytesOf(this.#remembered.shift() as Field);
    }
  }

  /** The low bits of a byte, and more bytes if they are all ones. */
  #integer(bits: number): number {
    const mask = (1 << bits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed('a number that is too large');
  }

  #text(): string {
    const isPacked = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(7);
    const bytes = this.#block.subarray(this.#at, this.#at + length);
    if (bytes.length < length) throw malformed('a text that is cut');
    this.#at += length;
    // Any byte may come, and is one letter either way.
    return isPacked ? decodeHuffman(bytes) : bytesId(bytes);
  }

  #byte(): number {
    const byte = this.#block[this.#at++];
    if (byte === undefined) throw malformed('a field that is cut');
    return byte;
  }
}

/**
 * Packs headers so that nobody has to remember anything: the same bytes do for all. Names are in
 * lower case; several values are several headers. Made as one text that has a letter for each byte,
 * since a call for each piece costs more than all that is in it.
 */
export function encodeHeaders(
  headers: Readonly<Record<string, string | readonly string[]>>,
): Uint8Array {
  let text = '';
  for (const name in headers) {
    const values = headers[name] ?? [];
    const field = `\0${length(name)}${name}`;
    if (typeof values === 'string') text += field + packed(values);
    else for (const value of values) text += field + packed(value);
  }
  return Buffer.from(text, 'latin1');
}

/** A value behind its length, with a letter for each of its bytes. */
function packed(value: string): string {
  const bytes = NOT_ASCII.test(value) ? Buffer.from(value).toString('latin1') : value;
  return length(bytes) + bytes;
}

function length(bytes: string): string {
  let rest = bytes.length - 0x7f;
  if (rest < 0) return String.fromCharCode(bytes.length);
  let text = '\x7f';
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) {
    text += String.fromCharCode((rest % 0x80) | 0x80);
  }
  return text + String.fromCharCode(rest);
}

const NOT_ASCII = /[^\0-\x7f]/;

function bytesOf({ name, value }: Field): number {
  return name.length + value.length + FIELD_BYTES;
}

function malformed(what: string): Http2Error {
  return new Http2Error('compressionError', `received ${what}`);
}
