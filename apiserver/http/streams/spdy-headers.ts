/** The header blocks of SPDY/3. Those of one direction form a single zlib stream. */
import { constants, createInflate, deflateRawSync, deflateSync } from 'node:zlib';

/** The protocol's fixed dictionary is these words, each after its length, and then the text. */
const WORDS =
  'options,head,post,put,delete,trace,accept,accept-charset,accept-encoding,accept-language,acc' +
  'ept-ranges,age,allow,authorization,cache-control,connection,content-base,content-encoding,co' +
  'ntent-language,content-length,content-location,content-md5,content-range,content-type,date,e' +
  'tag,expect,expires,from,host,if-match,if-modified-since,if-none-match,if-range,if-unmodified' +
  '-since,last-modified,location,max-forwards,pragma,proxy-authenticate,proxy-authorization,ran' +
  'ge,referer,retry-after,server,te,trailer,transfer-encoding,upgrade,user-agent,vary,via,warni' +
  'ng,www-authenticate,method,get,status,200 OK,version,HTTP/1.1,url,public,set-cookie,keep-ali' +
  've,origin';
const TEXT =
  '10010120120220520630030230330430530630740240540640740840941041141241341441541641750250450520' +
  '3 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unautho' +
  'rized403 Forbidden404 Not Found500 Internal Server Error501 Not Implemented503 Service Unava' +
  'ilableJan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat' +
  ', Sun, GMTchunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+' +
  'xml,text/plain,text/javascript,publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=is' +
  'o-8859-1,utf-,*,enq=0.';
const DICTIONARY = Buffer.from(
  WORDS.split(',')
    .map((word) => `\0\0\0${String.fromCharCode(word.length)}${word}`)
    .join('') + TEXT,
);
const BLOCK_BYTES_MAX = 64 * 1024;

/** The compression state of one connection. */
export class SpdyHeaders {
  readonly #inflate = createInflate({ dictionary: DICTIONARY });
  #inflated = Buffer.alloc(0);
  #hasEncoded = false;
  #fail: ((error: Error) => void) | undefined;

  constructor() {
    this.#inflate.on('error', (error) => this.#fail?.(error));
    this.#inflate.on('data', (chunk: Buffer) => {
      this.#inflated = Buffer.concat([this.#inflated, chunk]);
      if (this.#inflated.length > BLOCK_BYTES_MAX) this.#fail?.(new Error('headers too large'));
    });
  }

  /** Takes one block at a time. Rejects if it is invalid. */
  async decode(block: Uint8Array): Promise<ReadonlyMap<string, string>> {
    this.#inflated = Buffer.alloc(0);
    await new Promise<void>((resolve, reject) => {
      this.#fail = reject;
      this.#inflate.write(block);
      this.#inflate.flush(constants.Z_SYNC_FLUSH, resolve);
    });
    const bytes = this.#inflated;
    let end = 4;
    const text = (): string => {
      const start = end + 4;
      end = start + bytes.readUInt32BE(end);
      return bytes.toString('utf8', start, end);
    };
    const headers = new Map<string, string>();
    for (let left = bytes.readUInt32BE(); left > 0; left--)
      headers.set(text().toLowerCase(), text());
    return headers;
  }

  /** A block without headers. It refers to no earlier one, so only the first is special. */
  encodeEmpty(): Buffer {
    const options = { finishFlush: constants.Z_SYNC_FLUSH, level: 0 };
    if (this.#hasEncoded) return deflateRawSync(Buffer.alloc(4), options);
    this.#hasEncoded = true;
    return deflateSync(Buffer.alloc(4), { ...options, dictionary: DICTIONARY });
  }

  close(): void {
    this.#inflate.destroy();
  }
}
