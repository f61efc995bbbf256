/** Puts a request on a connection. */
import type { Clock } from '../../../base/ports/clock';
import { storeError, type StoreError } from '../../errors';
import { WIRE_LIMITS } from '../flow-control';
import type { ClientConnection } from './client-connection';
import type { PendingRequest } from './pending-request';

/** Adds a request to the frame of this turn; the failure of one that cannot be sent. */
export function writeRequest(
  connection: ClientConnection,
  id: number,
  pending: PendingRequest,
  clock: Clock,
): StoreError | undefined {
  const { body } = pending.start;
  try {
    if (connection.write(id, body, pending, pending.attempt(clock))) return undefined;
    const message = `Store request ${body.kind} is too large: it exceeds ${WIRE_LIMITS.requestBytesMax} bytes`;
    return storeError('STORE_TOO_LARGE', message);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const message = `Failed to encode store request ${body.kind}: ${error.message}`;
    return storeError('STORE_INVALID', message, { cause: error });
  }
}
