/** Serves connections beyond the clients' share of the process's file descriptors. */
import type { Server, Socket } from 'node:net';
import type { ApiHandler } from '../../machinery/api-handler';
import { tooManyRequests } from '../../machinery/status';
import { errorResponse } from '../encoding/respond';

/** See `base/node/network/connection-limit.ts`. */
export interface ConnectionGuard {
  guard(server: Server): void;
  isBeyond(socket: Socket): boolean;
  admitsRequest(socket: Socket, method: string, path: string): boolean;
}

/** Passes on what the guard admits. Clients repeat the other requests, on a new connection. */
export function withinLimit(
  handle: ApiHandler,
  guard: ConnectionGuard,
  socket: Socket,
): ApiHandler {
  return async (request) =>
    guard.admitsRequest(socket, request.method, request.path)
      ? handle(request)
      : errorResponse(
          { request },
          tooManyRequests('Too many connections, please try again later.'),
        );
}
