/** The server on a real TLS socket, and handlers for it, for tests. */
import {
  createAuthority,
  issueCertificate,
  RealClock,
  acceptWebSocket,
  type CertifiedKey,
} from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { ApiHttpServer, type ApiHttpServerOptions } from '../http';
import { errorResponse } from '../http/encoding/respond';
import { DEFAULT_API_SERVER_LIMITS, type ApiServerLimits } from '../limits';
import type { ApiHandler, ApiRequest } from '../machinery/api-handler';
import type { ApiError } from '../machinery/status';
import type { Target } from './tls-client';

/** A CA with its certificates, and a client certificate from another CA of the same name. */
export interface TestPki {
  readonly authority: CertifiedKey;
  readonly serving: CertifiedKey;
  readonly client: CertifiedKey;
  readonly stranger: CertifiedKey;
}

let made: Promise<TestPki> | undefined;

/** The certificates of this process, made once. */
export function testPki(): Promise<TestPki> {
  made ??= makePki();
  return made;
}

async function makePki(): Promise<TestPki> {
  const nowMs = new RealClock().wallMs();
  const authority = await createAuthority({ commonName: 'ca', validDays: 2, nowMs });
  const other = await createAuthority({ commonName: 'ca', validDays: 2, nowMs });
  const leaf = {
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    organizations: ['dev', 'ops'],
    validDays: 1,
    nowMs,
  };
  const jane = { ...leaf, commonName: 'jane', usages: ['client'] as const };
  return {
    authority,
    serving: await issueCertificate(authority, { ...leaf, commonName: 's', usages: ['server'] }),
    client: await issueCertificate(authority, jane),
    stranger: await issueCertificate(other, jane),
  };
}

/** A server that listens. */
export interface StartedServer extends Target {
  readonly server: ApiHttpServer;
}

/** Puts a handler on a TLS socket until the end of the test. */
export async function startServer(
  t: { teardown(fn: () => unknown): void },
  handle: ApiHandler,
  limits: Partial<ApiServerLimits> = {},
  options: Partial<Pick<ApiHttpServerOptions, 'connections' | 'clock'>> = {},
): Promise<StartedServer> {
  const pki = await testPki();
  const server = new ApiHttpServer({
    clock: new RealClock(),
    ...options,
    handle,
    acceptWebSocket,
    logger: nullLogger,
    limits: { ...DEFAULT_API_SERVER_LIMITS, shutdownGraceMs: 200, ...limits },
    certificate: pki.serving.certificate,
    key: pki.serving.key,
    clientCa: pki.authority.certificate,
  });
  const port = await server.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => server.close());
  return { server, port, authority: pki.authority.certificate };
}

const encoder = new TextEncoder();

/** Responds with a JSON description of the request. */
export const echo: ApiHandler = async (request: ApiRequest) => {
  try {
    const body = await request.readBody(16);
    const { method, path, query, certificate, headers } = request;
    const seen = {
      method,
      path,
      query: query.toString(),
      certificate,
      agent: headers['user-agent'],
      groups: headers['impersonate-group'],
      body: Buffer.from(body).toString(),
    };
    return {
      status: 200,
      headers: { 'content-type': 'application/json', warning: ['a', 'b'] },
      body: encoder.encode(JSON.stringify(seen)),
    };
  } catch (error) {
    return errorResponse({ request }, error as ApiError);
  }
};

/** A streaming handler that the test controls. It reports when its request is aborted. */
export class Stream {
  readonly aborted: Promise<void>;
  #aborted: () => void = () => undefined;
  #wake: () => void = () => undefined;
  readonly #chunks: string[] = [];
  #isEnded = false;
  pulled = 0;

  constructor() {
    this.aborted = new Promise((resolve) => (this.#aborted = resolve));
  }

  readonly handle: ApiHandler = (request) => {
    request.signal.addEventListener('abort', () => {
      this.#aborted();
      this.end();
    });
    return Promise.resolve({
      status: 200,
      headers: { 'content-type': 'application/json' },
      body: this.#body(),
    });
  };

  push(chunk: string): void {
    this.#chunks.push(chunk);
    this.#wake();
  }

  end(): void {
    this.#isEnded = true;
    this.#wake();
  }

  async *#body(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        this.pulled += 1;
        yield encoder.encode(chunk);
      } else if (this.#isEnded) return;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}
