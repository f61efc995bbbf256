/** Rejects a request whose headers would name another user than their bytes do (K69). */
import { isUtf8HeaderValue } from '../../../base/http';
import type { ApiHandler } from '../../machinery/api-handler';
import { badRequest } from '../../machinery/status';
import { errorResponse } from '../encoding/respond';

const IDENTITY_HEADER = /^(impersonate-.*|authorization)$/i;

/** For a request from which Node has dropped an impersonation header. */
export const rejectDroppedImpersonation: ApiHandler = rejecting(
  'an impersonation header has a control character, or starts or ends with a space',
);

/** The handler for a request with an identity that is not UTF-8. `raw` has names and values. */
export function rejectUndecodable(raw: readonly string[]): ApiHandler | undefined {
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] ?? '';
    if (!IDENTITY_HEADER.test(name) || isUtf8HeaderValue(raw[at + 1] ?? '')) continue;
    return rejecting(
      `the header ${name} is not UTF-8: send its UTF-8 bytes, which in Node.js are ` +
        "Buffer.from(text).toString('latin1')",
    );
  }
  return undefined;
}

function rejecting(text: string): ApiHandler {
  return (request) => Promise.resolve(errorResponse({ request }, badRequest(text)));
}
