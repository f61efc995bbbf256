/**
 * Occupies etcd's port while the API server keeps the data in its own memory. Harnesses only poll
 * `/health`. Anything that needs a real store must fail visibly:
 *
 * - An etcd client gets an error that names the remedy.
 * - An API server claims the placeholder before it starts. A second or restarted one is rejected,
 *   since it would silently begin with an empty store.
 * - The claim's response stays open, so the API server notices when etcd is stopped.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { containFaults } from '../../base/http/contain-faults';
import { failGrpcCalls, GRPC_STATUS } from '../../base/node/network/fail-grpc-calls';
import { closerOf, createUpgradeServer } from '../../base/node/network/http-listener';
import { listenOn } from '../../base/node/network/listen-on';
import type { RunningService } from '../../runtime/service';

/** POST claims the placeholder; DELETE releases it after a failed start. etcd returns 404. */
export const CLAIM_PATH = '/keelson/claim';

/** The remedy for every limitation of the placeholder. */
export const PERSISTENT_HINT =
  'Suites that restart a server or connect to etcd need `keelson envtest --persistent`.';

const NO_DATA = `This etcd is a placeholder that stores nothing. ${PERSISTENT_HINT}`;

/** Listens on `host:port`. The file `usedMarker` records a claim beyond this process's life. */
export async function startPlaceholder(
  listen: string,
  usedMarker: string,
): Promise<RunningService> {
  const server = createUpgradeServer(undefined, {
    onHttp2: (socket) => failGrpcCalls(socket, GRPC_STATUS.failedPrecondition, NO_DATA),
    onRequest: (request, response) => respond(request, response, usedMarker),
  });
  containFaults(server);
  const close = closerOf(server);
  return { addresses: [await listenOn(server, listen)], renewCertificates: () => undefined, close };
}

function respond(request: IncomingMessage, response: ServerResponse, usedMarker: string): void {
  const json = (status: number, body: object): void => {
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  };
  request.resume();
  switch (`${request.method ?? ''} ${request.url?.split('?')[0] ?? ''}`) {
    case 'GET /health':
    case 'GET /livez':
    case 'GET /readyz':
      json(200, { health: 'true' });
      break;
    case `POST ${CLAIM_PATH}`:
      if (existsSync(usedMarker)) {
        json(409, { message: 'already claimed' });
        break;
      }
      writeFileSync(usedMarker, '');
      response.writeHead(201).flushHeaders();
      break;
    case `DELETE ${CLAIM_PATH}`:
      rmSync(usedMarker, { force: true });
      json(200, {});
      break;
    default:
      json(501, { code: GRPC_STATUS.failedPrecondition, message: NO_DATA });
  }
}
