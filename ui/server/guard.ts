/** Keeps web sites and other local users away from the inspection page's data. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { browserRejection } from '../../base/http/browser-guard';
import { ControlError } from '../../admin/api/client';

/** Sent with every response. */
export const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "connect-src 'self'",
    "img-src 'self' data:",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; '),
  'cache-control': 'no-store',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
} as const;

/** Any port, because an SSH tunnel or a dev container may forward another one. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;

/** Rejects other sites' pages, every host but loopback, and every method but GET. */
export function checkRequest(request: IncomingMessage): void {
  const { method, headers, socket } = request;
  if (!LOOPBACK_HOST.test(headers.host ?? '')) {
    throw new ControlError(403, 'The Host header must be 127.0.0.1 or localhost.');
  }
  const rejection = browserRejection(request, socket);
  if (rejection !== undefined) throw new ControlError(403, rejection);
  if (method !== 'GET') throw new ControlError(405, 'The inspection page is read-only: use GET.');
}

/** Only a header counts: browsers send a cookie to every port of a host, and URLs get logged. */
export function checkToken(
  { headers, socket }: IncomingMessage,
  token: string,
  onInvalid?: (client: string) => void,
): void {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  if (timingSafeEqual(digest(headers.authorization ?? ''), digest(`Bearer ${token}`))) return;
  if (headers.authorization !== undefined)
    onInvalid?.(`${socket.remoteAddress}:${socket.remotePort}`);
  throw new ControlError(401, 'The token is missing or outdated. Open the link from `keelson ui`.');
}
