/**
 * The least that a Node server can do over HTTPS: what the platform gives, next to what the API
 * server makes of it. It is a process of its own, like the API server.
 *
 *   GET /bytes/N ... N bytes    POST / ... the body, back    GET /watch ... what /event is sent
 */
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dataPaths } from '../../runtime/data-dir/data-directory';
import { pkiPaths } from '../../runtime/pki/pki';
import type { ApiCluster, ApiTarget } from './cluster';

/** A bare server that runs. */
export interface BareServer {
  readonly target: ApiTarget;
  readonly pids: readonly number[];
  readonly close: () => void;
}

/** Starts one with the certificate of a cluster's API server. */
export async function startBareServer({ directory, target }: ApiCluster): Promise<BareServer> {
  const child = fork(__filename, [directory]);
  const port = await new Promise((resolve) => child.once('message', resolve));
  return {
    target: { ...target('bench'), url: `https://127.0.0.1:${String(port)}` },
    pids: [child.pid ?? 0],
    close: () => child.kill(),
  };
}

const watchers = new Set<ServerResponse>();

function answer(request: IncomingMessage, response: ServerResponse): void {
  const { url = '' } = request;
  if (url === '/watch') {
    response.flushHeaders();
    watchers.add(response);
    return;
  }
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    let body: Buffer = Buffer.concat(chunks);
    if (url === '/event') for (const watcher of watchers) watcher.write(body);
    if (url.startsWith('/bytes/')) body = bytesOf(Number(url.slice('/bytes/'.length)));
    response.writeHead(200, { 'content-length': body.length });
    response.end(body);
  });
}

const made = new Map<number, Buffer>();

function bytesOf(count: number): Buffer {
  const bytes = made.get(count) ?? Buffer.alloc(count, 'x');
  made.set(count, bytes);
  return bytes;
}

function serve(directory: string): void {
  const { certificate, key: keyFile } = pkiPaths(dataPaths(directory).pki).apiServer;
  const [cert, key] = [readFileSync(certificate), readFileSync(keyFile)];
  const server = createServer({ cert, key }, answer).listen(0, '127.0.0.1', () => {
    process.send?.((server.address() as AddressInfo).port);
  });
}

if (require.main === module) serve(process.argv[2] ?? '');
