/** The outbound HTTPS port on `node:https`: HTTP/1.1, with a connection pool per trust setting. */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { Agent, type AgentOptions } from 'node:https';
import { isIP } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { abortable } from '../../async/abortable';
import {
  HttpsError,
  type HttpsClient,
  type HttpsRequest,
  type HttpsResponse,
  type HttpsTrust,
} from '../../ports/https-client';
import { formatAddress } from './address';
import { systemCode } from '../errors';
import { closeIdle, sendRequest, type SendOptions } from './http-request';
import { isCertificateError, serverNameError, transportError } from './https-errors';
import { fetchSelfIssued } from '../certificates/self-issued';
import { CERTIFICATE_BLOCK, readSystemAuthorities } from '../certificates/system-authorities';
import { openTunnel, TunnelAgent } from './https-tunnels';

const POOLS_MAX = 200;
const IDLE_CONNECTIONS_MAX = 64;
const IDLE_TIMEOUT_MS = 90_000;
/**
 * The limit on response headers. Node's 16 KiB are too few for some providers' cookies and
 * policies.
 */
const HEADER_BYTES_MAX = 1024 * 1024;

/** The production {@link HttpsClient}. Idle connections do not keep the process alive. */
export class NodeHttpsClient implements HttpsClient {
  /** The least recently used comes first. */
  readonly #pools = new Map<string, Agent>();
  /** Server certificates that a pool's CA has signed, although OpenSSL cannot tell. */
  readonly #selfIssued = new WeakMap<Agent, string>();
  /** Parsing the system's CAs takes 100 ms, and a server may fail at every call. */
  readonly #parsedAuthorities = new WeakMap<Agent, X509Certificate[]>();
  #systemAuthorities: string[] | undefined;
  #readingAuthorities: Promise<string> | undefined;

  async request(request: HttpsRequest): Promise<HttpsResponse> {
    try {
      const message = await (request.isPlain === true ? sendPlain(request) : this.#send(request));
      return {
        status: message.statusCode ?? 0,
        headers: message.headersDistinct,
        body: streamBody(message, request),
        readBody: (bytesMax) => readBody(message, request, bytesMax),
      };
    } catch (error) {
      throw failureOf(error, request);
    }
  }

  close(): void {
    for (const pool of this.#pools.values()) pool.destroy();
    this.#pools.clear();
  }

  /** A failed handshake has sent nothing, so the retries here are safe for any request. */
  async #send(request: HttpsRequest): Promise<IncomingMessage> {
    const { caBundle = '', insecureSkipVerify } = request.trust;
    if (caBundle === '' && insecureSkipVerify !== true && this.#systemAuthorities === undefined) {
      this.#readingAuthorities ??= readSystemAuthorities(process.env);
      const pem = await abortable(this.#readingAuthorities, request.signal);
      this.#systemAuthorities = pem.match(CERTIFICATE_BLOCK) ?? [];
    }
    const pool = this.#poolFor(request);
    const trusting = (caBundle: string): Agent =>
      this.#poolFor({ ...request, trust: { ...request.trust, caBundle } });
    const known = this.#selfIssued.get(pool);
    try {
      if (known !== undefined) return await send(request, trusting(known));
    } catch (error) {
      if (!isCertificateError(error)) throw error;
      this.#selfIssued.delete(pool);
    }
    try {
      return await send(request, pool);
    } catch (error) {
      if (systemCode(error) !== 'DEPTH_ZERO_SELF_SIGNED_CERT') throw error;
      const cas = this.#parsedAuthorities.getOrInsertComputed(pool, () =>
        this.#authoritiesOf(request.trust).flatMap(parsed),
      );
      const leaf = await fetchSelfIssued(request, cas);
      if (leaf === undefined) throw error;
      this.#selfIssued.set(pool, leaf);
      return send(request, trusting(leaf));
    }
  }

  /** The CAs to trust. Node's own list, which it would use without any, lacks a company's CA. */
  #authoritiesOf({ caBundle = '', insecureSkipVerify }: HttpsTrust): string[] {
    if (caBundle !== '') return certificatesOf(caBundle);
    if (insecureSkipVerify === true) return [];
    return this.#systemAuthorities ?? [];
  }

  #poolFor({ trust, host, serverName = host, connect }: HttpsRequest): Agent {
    const { insecureSkipVerify, caBundle, clientCertificate } = trust;
    const kind = connect === undefined ? Agent : TunnelAgent;
    const identity = clientCertificate?.certificate;
    const key = [kind.name, serverName, insecureSkipVerify, identity, caBundle].join();
    const pool =
      this.#pools.get(key) ?? new kind(poolOptions(trust, this.#authoritiesOf(trust), serverName));
    this.#pools.delete(key);
    this.#pools.set(key, pool);
    for (const [oldestKey, oldest] of this.#pools) {
      if (this.#pools.size <= POOLS_MAX) break;
      this.#pools.delete(oldestKey);
      // Requests in flight finish, and their connections are closed then.
      oldest.maxFreeSockets = 0;
      closeIdle(oldest);
    }
    return pool;
  }
}

function poolOptions(trust: HttpsTrust, ca: string[], serverName: string): AgentOptions {
  return {
    keepAlive: true,
    maxFreeSockets: IDLE_CONNECTIONS_MAX,
    timeout: IDLE_TIMEOUT_MS,
    // A resumed session skips certificate verification.
    maxCachedSessions: 0,
    secureContext: secureContextOf(trust, ca),
    rejectUnauthorized: trust.insecureSkipVerify !== true,
    servername: isIP(serverName) === 0 ? serverName : '',
    checkServerIdentity: (_host, certificate) => serverNameError(certificate.raw, serverName),
  };
}

function secureContextOf({ clientCertificate }: HttpsTrust, ca: string[]): SecureContext {
  return createSecureContext({
    ca,
    // Go trusts every certificate of a bundle, and envtest's holds only the webhook's own.
    allowPartialTrustChain: true,
    cert: clientCertificate?.certificate,
    key: clientCertificate?.key,
  });
}

/** Parses a PEM block; empty if it is invalid. */
function parsed(block: string): X509Certificate[] {
  try {
    return [new X509Certificate(block)];
  } catch {
    return [];
  }
}

/** Skips invalid blocks as Go does. OpenSSL would silently stop at the first. */
function certificatesOf(bundle: string): string[] {
  const blocks = bundle.match(CERTIFICATE_BLOCK) ?? [];
  const certificates = blocks.filter((block) => parsed(block).length > 0);
  if (certificates.length > 0) return certificates;
  const problem = bundle.includes('-----BEGIN ')
    ? 'no valid certificate authority data seen'
    : 'unable to parse bytes as PEM block';
  throw new HttpsError('trust', `unable to load root certificates: ${problem}`);
}

function send(request: HttpsRequest, agent: Agent): Promise<IncomingMessage> {
  const options = { ...sendOptions(request), agent, tunnel: () => openTunnel(request) };
  return sendRequest(options);
}

async function sendPlain(request: HttpsRequest): Promise<IncomingMessage> {
  const tunnel = await openTunnel(request);
  const connection = tunnel === undefined ? { agent: false } : { createConnection: () => tunnel };
  const url = `http://${formatAddress(request)}`;
  try {
    return await sendRequest({ ...sendOptions(request), url, ...connection });
  } catch (error) {
    tunnel?.destroy();
    throw error;
  }
}

function sendOptions(request: HttpsRequest): SendOptions {
  const { method, host, port, path, body, signal, isIdempotent } = request;
  const length = body && { 'content-length': body.length };
  const headers = { ...request.headers, ...length } as OutgoingHttpHeaders;
  return {
    method,
    host,
    port,
    path,
    headers,
    body,
    signal,
    isIdempotent,
    maxHeaderSize: HEADER_BYTES_MAX,
  };
}

function failureOf(error: unknown, request: HttpsRequest): HttpsError {
  const isCanceled = request.signal.aborted && error === request.signal.reason;
  return isCanceled
    ? new HttpsError('transport', 'context canceled')
    : transportError(error, request);
}

async function* streamBody(
  message: IncomingMessage,
  request: HttpsRequest,
): AsyncGenerator<Uint8Array> {
  try {
    yield* message as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw failureOf(error, request);
  }
}

async function readBody(
  message: IncomingMessage,
  request: HttpsRequest,
  bytesMax: number,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of streamBody(message, request)) {
    length += chunk.length;
    if (length > bytesMax) {
      throw new HttpsError('tooLarge', `response body exceeds the limit of ${bytesMax} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, length);
}
