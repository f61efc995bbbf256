/** How a process reports which certificates and keys it uses, for `keelson certs check`. */
import { createHash } from 'node:crypto';
import type { WebHandler } from '../../base/node';

/** The route under `/keelson/v1/`, on the API port and on the replica port. */
export const LOADED_FILES_ROUTE = 'certificates';

/** The response: files of the process's `pki/`, as it last loaded them. */
export interface LoadedFiles {
  readonly files: readonly { readonly name: string; readonly sha256: string }[];
}

/** The `sha256` of a file's contents. */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** Adds the route to a replica's port. */
export function withLoadedFiles(web: WebHandler, report: () => LoadedFiles): WebHandler {
  return {
    onHttp2: web.onHttp2?.bind(web),
    onRequest: (request, response) => {
      if (request.method === 'GET' && request.url === `/keelson/v1/${LOADED_FILES_ROUTE}`) {
        response.writeHead(200, { 'content-type': 'application/json' });
        response.end(JSON.stringify(report()));
      } else web.onRequest(request, response);
    },
  };
}
