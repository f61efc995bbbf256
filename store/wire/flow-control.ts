/** Sizes of the wire, the same at both ends, and how a watch's events are counted against them. */
import type { WatchEvent } from '../kv';

/** Wire limits, in bytes unless the name says otherwise. */
export const WIRE_LIMITS = {
  /** A watch's events in flight or not yet consumed. One batch may exceed it. */
  watchWindowBytes: 1024 * 1024,
  /** A larger batch is sent in parts, so that it does not block other messages. */
  eventsPartBytes: 512 * 1024,
  /** A frame is sent once it is this large, whatever else the turn may bring. */
  frameBytesSoft: 256 * 1024,
  /** What a link may hold before no further requests are read from it. */
  linkBufferedBytesMax: 8 * 1024 * 1024,
  /** The client rejects a larger request. The store's own limit is below. */
  requestBytesMax: 12 * 1024 * 1024,
  /** A larger response is rejected. A full page of a list and the largest value fit. */
  answerBytesMax: 15 * 1024 * 1024,
  /** Requests in progress per connection. Beyond it, reading from the link pauses. */
  requestsPerConnectionMax: 8192,
  /** Watches of one connection. */
  watchesPerConnectionMax: 65_536,
} as const;

/**
 * The backlog of a link above which large messages wait. Whatever the link holds delays a renewal
 * or a pong. Events have more room, so that large results do not pause a watch that keeps up.
 */
export const BACKLOG_BYTES_MAX = { responses: 1024 * 1024, events: 2 * 1024 * 1024 } as const;

/** What an event costs beside its bytes: numbers and lengths. */
const EVENT_OVERHEAD_BYTES = 32;

/** What `events` count for in a watch's window: about their size on the wire. */
export function eventsBytes(events: readonly WatchEvent[]): number {
  let bytes = 0;
  for (const event of events) bytes += eventBytes(event);
  return bytes;
}

/** One event's size for flow control. */
export function eventBytes(event: WatchEvent): number {
  const { keyValue, previous } = event;
  const before = previous === undefined ? 0 : previous.key.length + previous.value.length;
  return EVENT_OVERHEAD_BYTES + keyValue.key.length + keyValue.value.length + before;
}
