/** The limits that `node:http2` enforces for us, and those that are tied to them. */
import type { ServerOptions } from 'node:http2';
import type { Rate } from '../async/token-bucket';
import { HEADER_BYTES_MAX } from './headers';

/**
 * Stream resets after which a connection is closed gracefully: open watches continue, and the
 * client sends new requests on a new connection. This must happen before nghttp2's own limit, which
 * is a connection error.
 */
export const RESET_RATE: Rate = { burst: 5_000, perSecond: 500 };

/** Each SETTINGS frame may change the windows of all streams. */
export const SETTINGS_RATE: Rate = { burst: 100, perSecond: 10 };

/** The limits in which servers differ. */
export interface SessionLimits {
  /** Concurrent requests; further ones wait at the client. Default 16,384. */
  readonly streamsMax?: number;
  /** The flow-control window of a request body. Default 256 KiB. */
  readonly windowBytes?: number;
}

export function sessionOptions(limits: SessionLimits): ServerOptions {
  return {
    settings: {
      maxConcurrentStreams: limits.streamsMax ?? 16_384,
      initialWindowSize: limits.windowBytes ?? 256 * 1024,
      maxHeaderListSize: HEADER_BYTES_MAX,
    },
    // Impersonation sends one field per group. The size limit is reached first.
    maxHeaderListPairs: HEADER_BYTES_MAX / 32,
    // In MB. Queued responses count, so at the default of 10 one large list would fail all other
    // requests. The servers apply lower limits through `onQueued`.
    maxSessionMemory: 1_024,
    streamResetBurst: 2 * RESET_RATE.burst,
    streamResetRate: 2 * RESET_RATE.perSecond,
    // Otherwise Node silently drops a field whose value starts or ends with a space.
    strictFieldWhitespaceValidation: false,
  };
}
