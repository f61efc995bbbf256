/**
 * An engine's files on their way to another member (S74). They travel as one stream:
 *
 *   ( u8 kind · u64 number · u64 size · content )*
 *
 * The stream has no names, so a peer cannot choose a path. The receiving engine set derives them.
 */
import { viewOf } from '../../base/encoding/bytes';
import type { KvEngine } from './engine';

const KINDS = ['manifest', 'log', 'table'] as const;
const HEAD_BYTES = 17;
const NUMBER_AT = 1;
const SIZE_AT = 9;
/** Pieces that are read before they are asked for. On a busy member each read takes long. */
const READ_AHEAD = 3;

export interface EngineFile {
  readonly kind: (typeof KINDS)[number];
  readonly number: number;
  readonly size: number;
}

/** The files of an engine at one moment. They take disk space until they are released. */
export interface OutgoingFiles {
  /** The manifest comes first. */
  readonly files: readonly EngineFile[];
  /** Fills `target`. Calls may overlap. */
  read(file: EngineFile, offset: number, target: Uint8Array): Promise<void>;
  /** The file will not be read again. */
  release(file: EngineFile): void;
  /** Releases all files. Idempotent, and safe during a read. */
  close(): void;
}

/** Takes another engine's files, beside the active engine. One call at a time. */
export interface IncomingFiles {
  /** Each file comes in order and whole. Any later call may report that it is corrupt. */
  write(file: EngineFile, offset: number, bytes: Uint8Array): Promise<void>;
  /** Opens the files, once all are verified and durable. The engine counts as a created one. */
  open(): Promise<KvEngine>;
  /** Removes the files, unless {@link open} has succeeded. */
  discard(): Promise<void>;
}

interface Piece {
  readonly bytes: Promise<Uint8Array>;
  /** The files that end in it. */
  readonly ended: readonly EngineFile[];
}

/** Cuts outgoing files into the pieces of a stream, and releases each file that has been sent. */
export class FileStreamReader {
  /** The length of the stream. */
  readonly bytes: number;
  readonly #outgoing: OutgoingFiles;
  readonly #ahead: Piece[] = [];
  #unreadBytes: number;
  #index = 0;
  /** In the current file's content. It is negative in the head before that. */
  #offset = -HEAD_BYTES;

  constructor(outgoing: OutgoingFiles) {
    this.#outgoing = outgoing;
    this.bytes = outgoing.files.reduce((sum, { size }) => sum + HEAD_BYTES + size, 0);
    this.#unreadBytes = this.bytes;
  }

  /** The next piece; undefined at the end. One call at a time, each with the same `bytesMax`. */
  async next(bytesMax: number): Promise<Uint8Array | undefined> {
    while (this.#ahead.length <= READ_AHEAD && this.#unreadBytes > 0) {
      const piece = this.#read(Math.min(bytesMax, this.#unreadBytes));
      // The call that takes the piece reports its failure.
      piece.bytes.catch(() => undefined);
      this.#ahead.push(piece);
    }
    const piece = this.#ahead.shift();
    const bytes = await piece?.bytes;
    for (const file of piece?.ended ?? []) this.#outgoing.release(file);
    return bytes;
  }

  #read(length: number): Piece {
    // Every byte is overwritten, or the piece is not handed out.
    const target = Buffer.allocUnsafeSlow(length);
    const ended: EngineFile[] = [];
    let reads = Promise.resolve();
    for (let at = 0; at < length;) {
      const file = this.#outgoing.files[this.#index] as EngineFile;
      const offset = this.#offset;
      const part = target.subarray(at, at + (offset < 0 ? 0 : file.size) - offset);
      if (offset < 0) part.set(encodeHead(file).subarray(offset).subarray(0, part.length));
      // In turn, since a piece of many small files would take as many descriptors.
      else reads = reads.then(() => this.#outgoing.read(file, offset, part));
      at += part.length;
      this.#offset += part.length;
      if (this.#offset < file.size) continue;
      ended.push(file);
      this.#index += 1;
      this.#offset = -HEAD_BYTES;
    }
    this.#unreadBytes -= length;
    return { bytes: reads.then(() => target), ended };
  }
}

/** A part of a file's content. An empty file has one. */
export interface FilePart {
  readonly file: EngineFile;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Parses a stream that arrives in pieces. Throws a `RangeError` on malformed input. */
export class FileStreamParser {
  readonly #head = new Uint8Array(HEAD_BYTES);
  #file: EngineFile | undefined;
  /** In the file, or in the head while there is no file. */
  #offset = 0;
  #missingBytes: number;

  /** `bytes` is the length that the sender has announced. */
  constructor(bytes: number) {
    this.#missingBytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#missingBytes === 0 && this.#file === undefined && this.#offset === 0;
  }

  /** Yields views of the piece. */
  *take(piece: Uint8Array): Generator<FilePart> {
    if (piece.length > this.#missingBytes) throw new RangeError('more bytes than were announced');
    this.#missingBytes -= piece.length;
    for (let at = 0; at < piece.length;) {
      const file = this.#file;
      const offset = this.#offset;
      const bytes = piece.subarray(at, at + (file?.size ?? HEAD_BYTES) - offset);
      at += bytes.length;
      this.#offset += bytes.length;
      if (file !== undefined) yield { file, offset, bytes };
      else {
        this.#head.set(bytes, offset);
        if (this.#offset < HEAD_BYTES) return;
        this.#file = decodeHead(this.#head);
        this.#offset = 0;
        if (this.#file.size === 0) yield { file: this.#file, offset: 0, bytes: new Uint8Array(0) };
      }
      if (this.#offset !== this.#file?.size) continue;
      this.#file = undefined;
      this.#offset = 0;
    }
  }
}

function encodeHead({ kind, number, size }: EngineFile): Uint8Array {
  const head = new Uint8Array(HEAD_BYTES);
  head[0] = KINDS.indexOf(kind);
  viewOf(head).setBigUint64(NUMBER_AT, BigInt(number));
  viewOf(head).setBigUint64(SIZE_AT, BigInt(size));
  return head;
}

function decodeHead(head: Uint8Array): EngineFile {
  const kind = KINDS[head[0] as number];
  const number = Number(viewOf(head).getBigUint64(NUMBER_AT));
  const size = Number(viewOf(head).getBigUint64(SIZE_AT));
  if (kind === undefined || !Number.isSafeInteger(number) || !Number.isSafeInteger(size)) {
    throw new RangeError('invalid description of a file');
  }
  return { kind, number, size };
}
