/** A gRPC server that has only an error to give. */
import type { Socket } from 'node:net';
import { containWith } from '../../http/contain-faults';

/** Statuses that etcd's clients do not retry. */
export const GRPC_STATUS = { permissionDenied: 7, failedPrecondition: 9 } as const;

/** Takes over an HTTP/2 connection, and fails each of its calls. */
export function failGrpcCalls(socket: Socket, status: number, message: string): void {
  const headers = {
    'content-type': 'application/grpc',
    'grpc-status': status,
    'grpc-message': message,
  };
  // Loaded late, because an embedded member has no other use for HTTP/2.
  const server = process.getBuiltinModule('node:http2').createServer();
  server.on('session', (session) => {
    containWith(session, socket).on('stream', (stream) => {
      stream.on('error', () => undefined).resume();
      if (!stream.closed) stream.respond(headers, { endStream: true });
    });
  });
  server.emit('connection', socket);
}
