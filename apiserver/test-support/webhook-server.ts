/** An HTTPS server on loopback that plays webhooks and aggregated API servers in tests. */
import { once } from 'node:events';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { TLSSocket } from 'node:tls';
import { createAuthority, issueCertificate, NodeHttpsClient, RealClock } from '../../base/node';
import { HttpsError, type HttpsClient } from '../../base/ports/https-client';
import type { JsonObject } from '../machinery/object';

/** A request that the server received. */
export interface ReceivedRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  /** The parsed body; empty if it is not JSON. */
  readonly json: JsonObject;
  /** The subject of a client certificate that `clientCa` signed, such as `CN=front-proxy`. */
  readonly clientSubject: string | undefined;
}

/**
 * Returns an object, or a promise of one, to send as JSON. To do anything else it uses `response`;
 * if it does neither, the request hangs.
 */
export type WebhookHandler = (request: ReceivedRequest, response: ServerResponse) => unknown;

/** Options of {@link WebhookServer.start}. */
export interface WebhookServerOptions {
  /** Names in the certificate besides 127.0.0.1, such as `name.namespace.svc`. */
  readonly dnsNames?: readonly string[];
  /** PEM. Makes the server ask for a client certificate. */
  readonly clientCa?: string;
}

const openPorts = new Set<number>();

/** A client that reaches only this process's `WebhookServer`s, whatever a test has stored. */
export function confinedHttpsClient(): HttpsClient {
  const client = new NodeHttpsClient();
  return {
    request: (request) =>
      request.host === '127.0.0.1' && openPorts.has(request.port)
        ? client.request(request)
        : Promise.reject(new HttpsError('transport', 'not a server of this test')),
    close: () => client.close(),
  };
}

/** A running server with a CA of its own. */
export class WebhookServer {
  readonly port: number;
  /** The CA's certificate in base64, as a `caBundle` field takes it. */
  readonly caBundle: string;
  /** The server's own certificate in the same form. */
  readonly leafBundle: string;
  /** In order of arrival. */
  readonly requests: ReceivedRequest[] = [];
  connectionCount = 0;
  readonly #server: Server;
  readonly #handlers = new Map<string, WebhookHandler>();

  private constructor(server: Server, ca: string, leaf: string) {
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
    openPorts.add(this.port);
    this.caBundle = btoa(ca);
    this.leafBundle = btoa(leaf);
    server.on('secureConnection', () => this.connectionCount++);
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      const chunks: Buffer[] = [];
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      // An error in a handler is left unhandled, so that it fails the test.
      request.on('end', () => void this.#serve(received(request, chunks), response));
    });
  }

  static async start(options: WebhookServerOptions = {}): Promise<WebhookServer> {
    const validity = { validDays: 1, nowMs: new RealClock().wallMs() };
    const ca = await createAuthority({ commonName: 'webhook-ca', ...validity });
    const leaf = await issueCertificate(ca, {
      commonName: 'webhook',
      organizations: [],
      dnsNames: options.dnsNames ?? [],
      ipAddresses: ['127.0.0.1'],
      usages: ['server'],
      ...validity,
    });
    const server = createServer({
      cert: leaf.certificate,
      key: leaf.key,
      ca: options.clientCa,
      requestCert: options.clientCa !== undefined,
      rejectUnauthorized: false,
      keepAliveTimeout: 0,
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return new WebhookServer(server, ca.certificate, leaf.certificate);
  }

  /** Serves `path`, or with `*` every path without a handler. Returns a `clientConfig` for it. */
  handle(path: string, handler: WebhookHandler): { url: string; caBundle: string } {
    this.#handlers.set(path, handler);
    return this.clientConfig(path);
  }

  clientConfig(path: string): { url: string; caBundle: string } {
    return { url: `https://127.0.0.1:${this.port}${path}`, caBundle: this.caBundle };
  }

  /** Returns the requests so far and forgets them. */
  takeRequests(): ReceivedRequest[] {
    return this.requests.splice(0);
  }

  async close(): Promise<void> {
    openPorts.delete(this.port);
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  async #serve(request: ReceivedRequest, response: ServerResponse): Promise<void> {
    this.requests.push(request);
    const handler = this.#handlers.get(request.url.replace(/\?.*/, '')) ?? this.#handlers.get('*');
    if (handler === undefined) {
      response.writeHead(404).end();
      return;
    }
    const result = await handler(request, response);
    if (!(result instanceof Object) || result.constructor !== Object) return;
    response.setHeader('content-type', 'application/json').end(JSON.stringify(result));
  }
}

function received(request: IncomingMessage, chunks: readonly Buffer[]): ReceivedRequest {
  const { method = '', url = '', headers } = request;
  const text = Buffer.concat(chunks).toString();
  const isJson = text !== '' && headers['content-type']?.includes('json') === true;
  const { socket } = request;
  const isVerified = socket instanceof TLSSocket && socket.authorized;
  return {
    method,
    url,
    headers,
    text,
    json: isJson ? (JSON.parse(text) as JsonObject) : {},
    clientSubject: isVerified ? socket.getPeerX509Certificate()?.subject : undefined,
  };
}
