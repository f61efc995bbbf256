/**
 * Replaces the `:authority` of requests before Node sees it. etcd's Go clients send invalid ones:
 * 3.4 `http://host:port` for maintenance calls, 3.5.0 `#initially=[...]` for all. etcd accepts
 * them; nghttp2 resets the stream, and Node has no option against that.
 *
 * No HPACK state is needed. The replacement is never longer than the original, so the server's
 * dynamic table keeps every entry that the client's does, at the same index (RFC 7541 4.4).
 * Anything unexpected passes unchanged, and nghttp2 still validates all of it.
 */
import type { Duplex } from 'node:stream';
import { FRAME_HEAD_BYTES, HEADERS_FRAME, PREFACE_BYTES } from './frames';
import type { ReadGate } from './read-pacer';
import { wrapSocket, type SocketRelay } from './wrap-socket';

const PAYLOAD_BYTES_MAX = 16_384;
/** The PADDED and PRIORITY flags of a HEADERS frame. Go sets neither. */
const PADDED_OR_PRIORITY = 0x28;
/** The index of `:authority` in HPACK's static table. */
const AUTHORITY = 1;
/** Pseudo-headers come first, and a request has four. */
const PSEUDO_HEADERS = 4;
/** The HPACK string `-`. */
const MASK = Buffer.from('\x01-');
const NO_BYTES = Buffer.alloc(0);

/** Wraps a client's socket, for a server that does not use `:authority`. */
export function withMaskedAuthority(socket: Duplex, gate?: ReadGate): SocketRelay {
  const masker = new AuthorityMasker();
  return wrapSocket(socket, { transform: (chunk) => masker.push(chunk), gate });
}

/** Finds the HEADERS frames in a client's bytes. Holds back at most one incomplete frame. */
export class AuthorityMasker {
  #held: Buffer = NO_BYTES;
  /** Bytes still to come before the next frame starts. */
  #skip = PREFACE_BYTES;

  /** Returns the bytes to pass on. */
  push(chunk: Buffer): Buffer {
    const bytes = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    const output: Buffer[] = [];
    let copied = 0;
    let at = this.#skip;
    while (at + FRAME_HEAD_BYTES <= bytes.length) {
      const length = bytes.readUIntBE(at, 3);
      const end = at + FRAME_HEAD_BYTES + length;
      const isPlain = (bytes.readUInt8(at + 4) & PADDED_OR_PRIORITY) === 0;
      if (bytes[at + 3] === HEADERS_FRAME && isPlain && length <= PAYLOAD_BYTES_MAX) {
        if (end > bytes.length) break;
        const masked = maskFrame(bytes.subarray(at, end));
        if (masked !== undefined) {
          output.push(bytes.subarray(copied, at), masked);
          copied = end;
        }
      }
      at = end;
    }
    this.#skip = Math.max(0, at - bytes.length);
    this.#held = at < bytes.length ? bytes.subarray(at) : NO_BYTES;
    const rest = bytes.subarray(copied, at);
    return output.length === 0 ? rest : Buffer.concat([...output, rest]);
  }
}

/** Returns the frame with its literal `:authority` masked; undefined if it has none. */
function maskFrame(frame: Buffer): Buffer | undefined {
  let at = FRAME_HEAD_BYTES;
  for (let field = 0; field < PSEUDO_HEADERS && at < frame.length; field++) {
    // The first bits give the representation: indexed, or literal with indexing (RFC 7541 6).
    const first = frame.readUInt8(at);
    if (first >= 0x80) {
      at = readInteger(frame, at, 0x7f).end;
      continue;
    }
    if (first <= 0x40) return undefined;
    const name = readInteger(frame, at, 0x3f);
    const length = readInteger(frame, name.end, 0x7f);
    at = length.end + length.value;
    if (name.value === AUTHORITY && length.value > 0 && at <= frame.length) {
      const masked = Buffer.concat([frame.subarray(0, name.end), MASK, frame.subarray(at)]);
      masked.writeUIntBE(masked.length - FRAME_HEAD_BYTES, 0, 3);
      return masked;
    }
  }
  return undefined;
}

/** Reads an HPACK integer (RFC 7541 5.1). `end` is past the frame if it is truncated or huge. */
function readInteger(
  frame: Buffer,
  start: number,
  prefixMask: number,
): { readonly value: number; readonly end: number } {
  let value = (frame[start] ?? 0) & prefixMask;
  if (value < prefixMask) return { value, end: start + 1 };
  for (let i = 0; i < 2; i++) {
    const byte = frame[start + 1 + i] ?? 0;
    value += (byte & 0x7f) << (7 * i);
    if (byte < 0x80) return { value, end: start + 2 + i };
  }
  return { value, end: frame.length + 1 };
}
