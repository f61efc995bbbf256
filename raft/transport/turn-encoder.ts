/** Encodes a leader's appends and heartbeats once for all peers that get the same ones. */
import type { Message } from '../core';
import type { History } from '../core/history';
import { encodeBatch, readdressBatch } from './codec';

interface Encoded {
  readonly messages: readonly Message[];
  readonly syncedIndex: number | undefined;
  readonly frame: Uint8Array;
}

/** The encoder of one turn. It holds the last frame, so do not keep it. */
export class TurnEncoder {
  #last: Encoded | undefined;

  /** Gives the same bytes as `encodeBatch`. */
  encode(messages: readonly Message[], syncedIndex?: number, history?: History): Uint8Array {
    if (history !== undefined) return encodeBatch(messages, syncedIndex, history);
    const last = this.#last;
    if (last && last.syncedIndex === syncedIndex && areAlike(last.messages, messages, isAlike)) {
      return readdressBatch(last.frame, (messages[0] as Message).to);
    }
    const frame = encodeBatch(messages, syncedIndex);
    this.#last = { messages, syncedIndex, frame };
    return frame;
  }
}

function areAlike<T>(a: readonly T[], b: readonly T[], test: (a: T, b: T) => boolean): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (!test(a[at] as T, b[at] as T)) return false;
  return true;
}

/** Whether two of a leader's messages differ only in their receiver. */
function isAlike(a: Message, b: Message): boolean {
  if (a.term !== b.term || a.from !== b.from) return false;
  if (a.kind === 'heartbeat' && b.kind === 'heartbeat') {
    return (
      a.commitIndex === b.commitIndex && a.readBatch === b.readBatch && a.isQuiet === b.isQuiet
    );
  }
  return (
    a.kind === 'appendEntries' &&
    b.kind === 'appendEntries' &&
    a.prevIndex === b.prevIndex &&
    a.prevTerm === b.prevTerm &&
    a.commitIndex === b.commitIndex &&
    areAlike(a.entries, b.entries, Object.is)
  );
}
