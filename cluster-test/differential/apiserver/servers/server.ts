/** The interface that both API servers are driven through. */

/** A request, with header names in lower case. */
export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Ends a watch as soon as its text matches. */
  readonly until?: RegExp | undefined;
}

/** The parts of a response that are compared. */
export interface Response {
  readonly code: number;
  readonly warnings: readonly string[];
  readonly text: string;
  /** What the suite's webhooks received meanwhile: a JSON list of method, URL and body. */
  readonly calls?: string;
}

/** A running server. Requests are the administrator's unless they bring another bearer token. */
export interface Server {
  send(request: Request): Promise<Response>;
  close(): Promise<void>;
}

/** The users of both servers; a user's bearer token is its name. */
export const USERS = [
  { name: 'admin', uid: '1', groups: ['system:masters'], extra: {} },
  { name: 'alice', uid: '2', groups: [], extra: {} },
] as const;

/** The request's headers with their defaults. */
export function headersOf({ method, headers }: Request): Record<string, string> {
  return {
    authorization: 'Bearer admin',
    'user-agent': 'replay',
    accept: 'application/json',
    'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    ...headers,
  };
}

/** Whether the response to a request is a stream of events. */
export function isWatch({ path }: Request): boolean {
  return /[?&]watch=/.test(path);
}

/** Reads a response body to its end, or a watch until it has what the request waits for. */
export async function readText(body: AsyncIterable<Uint8Array>, request: Request): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true });
    if (isWatch(request) && request.until?.test(text) === true) break;
  }
  return text;
}
