/** The `timeout` parameter of a request. */
import { parseDurationNanos } from '../../base/encoding/go-duration';
import { badRequest } from '../machinery/status';
import type { RequestContext } from './request-context';

/** Parses `timeout=32s`, `1m30s` or `500ms`. Empty and zero mean the server's limit (K38). */
export function requestedTimeoutMs(context: RequestContext): number | undefined {
  const text = context.request.query.get('timeout') ?? '';
  if (text === '') return undefined;
  const nanos = parseDurationNanos(text);
  if (nanos === undefined) throw badRequest('invalid timeout specified in the request URL');
  return nanos > 0n ? Number(nanos) / 1e6 : undefined;
}
