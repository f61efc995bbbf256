/** The interface that both API servers are driven through. */
import { decodeBody } from '../wire/encodings';

/** A request, with header names in lower case. */
export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Sent in place of `body`. */
  readonly bytes?: Uint8Array | undefined;
  /** Ends a watch as soon as its text matches. */
  readonly until?: RegExp | undefined;
}

/** The parts of a response that are compared. */
export interface Response {
  readonly code: number;
  readonly warnings: readonly string[];
  readonly text: string;
  readonly contentType?: string;
  /**
   * The uids of the FlowSchema and the priority level. Only the flow control test compares them.
   */
  readonly flowUids?: readonly string[];
  /** What the suite's webhooks received meanwhile: a JSON list of method, URL and body. */
  readonly calls?: string;
}

/** A running server. Requests are the administrator's unless they bring another bearer token. */
export interface Server {
  /** The CA of the certificate that it shows to aggregated servers; `frontProxyPki` by default. */
  readonly frontProxyCa?: string;
  send(request: Request): Promise<Response>;
  close(): Promise<void>;
}

/** By default no controller writes the conditions of FlowSchemas between two steps. */
export interface ServerOptions {
  readonly hasFlowControl?: boolean;
}

/** The values of the `X-Kubernetes-PF-*` headers that a response has. */
export function flowUidsOf(headers: Readonly<Record<string, unknown>>): readonly string[] {
  return ['flowschema', 'prioritylevel']
    .map((name) => headers[`x-kubernetes-pf-${name}-uid`])
    .filter((uid) => typeof uid === 'string');
}

/** The users of both servers; a user's bearer token is its name. */
export const USERS = [
  { name: 'admin', uid: '1', groups: ['system:masters'], extra: {} },
  { name: 'alice', uid: '2', groups: [], extra: {} },
] as const;

/** The request's headers with their defaults. An empty one is not sent. */
export function headersOf({ method, headers }: Request): Record<string, string> {
  const all = {
    authorization: 'Bearer admin',
    'user-agent': 'replay',
    accept: 'application/json',
    'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    ...headers,
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''));
}

/** Whether the response to a request is a stream of events. */
export function isWatch({ path }: Request): boolean {
  return /[?&]watch=/.test(path);
}

/** Reads a response body to its end, or a watch until it has what the request waits for. */
export async function readContent(
  body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  request: Request,
  contentType = '',
): Promise<Pick<Response, 'text' | 'contentType'>> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) {
    chunks.push(chunk);
    if (isWatch(request) && request.until?.test(Buffer.concat(chunks).toString()) === true) break;
  }
  return { contentType, text: decodeBody(contentType, Buffer.concat(chunks)) };
}
