/** Tells from a server's bytes which of its branches a sequence has reached. */
import { FRAME, frameParser } from '../../base/test-support/http2-frames';

/** A run that misses one of these has tested too little. */
export const BRANCHES = [
  'HTTP/1.1 response',
  'several responses',
  'upgrade after a response',
  'WebSocket of the API',
  'WebSocket of the store',
  'SPDY stream',
  'SPDY stream in a WebSocket',
  'HTTP/2 stream',
  'gRPC message',
  'watch event',
  'proxied response',
] as const;

export type Branch = (typeof BRANCHES)[number];

/** The body of each response of the test's Pod. */
export const POD_RESPONSE = 'from the Pod';

const SPDY_REPLY = '\x80\x03\x00\x02';

/** The branches that these bytes show. */
export function branchesIn(received: Buffer): readonly Branch[] {
  const text = received.toString('latin1');
  const statuses: readonly string[] = text.match(/HTTP\/1\.1 \d{3}/g) ?? [];
  const isWebSocket = text.includes('Sec-WebSocket-Accept');
  const isNative = text.includes('Sec-WebSocket-Protocol: keelson-');
  let hasStream = false;
  let hasMessage = false;
  // A server's first frame is its SETTINGS.
  if (received[3] === FRAME.settings) {
    frameParser(({ type, payload }) => {
      hasStream ||= type === FRAME.headers;
      hasMessage ||= type === FRAME.data && payload[0] === 0;
    })(received);
  }
  const isReached: Record<Branch, boolean> = {
    'HTTP/1.1 response': statuses.length > 0,
    'several responses': statuses.length > 1,
    'upgrade after a response': statuses.indexOf('HTTP/1.1 101') > 0,
    'WebSocket of the API': isWebSocket && !isNative,
    'WebSocket of the store': isNative,
    'SPDY stream': !isWebSocket && text.includes(SPDY_REPLY),
    'SPDY stream in a WebSocket': isWebSocket && text.includes(SPDY_REPLY),
    'HTTP/2 stream': hasStream,
    'gRPC message': hasMessage,
    'watch event': text.includes('"type":"ADDED"'),
    'proxied response': text.includes(POD_RESPONSE),
  };
  return BRANCHES.filter((branch) => isReached[branch]);
}
