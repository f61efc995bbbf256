/** `fetch` over an HTTPS agent. The global one cannot be given a CA or a client certificate. */
import type { IncomingMessage } from 'node:http';
import type { Agent } from 'node:https';
import { Readable } from 'node:stream';
import { types } from 'node:util';
import {
  BOOLEAN,
  checkFields,
  oneOf,
  SIGNAL,
  STRING,
  type Rule,
} from '../../base/arguments/check-fields';
import { sendRequest } from '../../base/node/network/http-request';

/** As for the global `fetch`, but `body` may also be a value to send as JSON. */
export interface FetchInit extends Pick<RequestInit, 'method' | 'headers' | 'signal'> {
  readonly body?: RequestInit['body'] | object;
  /** The global `fetch` requires this for a stream. It has no effect. */
  readonly duplex?: 'half';
  /** No redirect is ever followed. */
  readonly redirect?: 'manual';
  /** Nothing is ever cached. */
  readonly cache?: 'default' | 'no-store' | 'no-cache' | 'reload';
  /** Without effect, as in Node.js. */
  readonly keepalive?: boolean;
}

const BODILESS_STATUSES = [204, 205, 304];

const BODY: Rule = {
  expected: 'a string, bytes, a stream or a JSON value',
  accepts: (value) =>
    typeof value !== 'function' &&
    ![types.isPromise, types.isMap, types.isSet].some((is) => is(value)),
};
const INIT_RULES: Record<keyof FetchInit, Rule> = {
  method: STRING,
  // `Headers` checks their content.
  headers: {
    expected: 'an object',
    accepts: (value) => typeof value === 'object' && value !== null,
  },
  body: BODY,
  duplex: oneOf('half'),
  redirect: oneOf('manual'),
  cache: oneOf('default', 'no-store', 'no-cache', 'reload'),
  keepalive: BOOLEAN,
  // The type of the global `fetch` allows null.
  signal: { ...SIGNAL, accepts: (value) => value === null || SIGNAL.accepts(value) },
};

/** Resolves with any response, and rejects if there is none. It follows no redirect. */
export async function fetchThrough(agent: Agent, url: URL, given: FetchInit): Promise<Response> {
  const init = checkFields('fetch', given, INIT_RULES);
  const method = (init.method ?? 'GET').toUpperCase();
  const signal = init.signal ?? undefined;
  const body = await encodeBody(init.body ?? undefined);
  if (body !== undefined && (method === 'GET' || method === 'HEAD')) {
    throw new TypeError(`A ${method} request cannot have a body: set the method`);
  }
  const headers = {
    'user-agent': 'keelson-testing',
    ...(body !== undefined && {
      'content-type': method === 'PATCH' ? patchTypeOf(init.body) : 'application/json',
    }),
    ...(init.headers !== undefined && Object.fromEntries(new Headers(init.headers))),
  };
  return responseOf(await sendRequest({ url, method, headers, body, agent, signal }));
}

function patchTypeOf(body: FetchInit['body']): string {
  const isArray = Array.isArray(body) || (typeof body === 'string' && /^\s*\[/.test(body));
  return isArray ? 'application/json-patch+json' : 'application/merge-patch+json';
}

async function encodeBody(body: FetchInit['body']): Promise<string | Buffer | undefined> {
  if (body === undefined || typeof body === 'string') return body;
  // Not `instanceof`: under jest, the test and Node's classes are of different realms.
  const isData = /^\[object (Object|Array)\]$/.test(Object.prototype.toString.call(body));
  if (isData && !(body instanceof Readable)) return JSON.stringify(body);
  return Buffer.from(await new Response(body as RequestInit['body']).arrayBuffer());
}

/** A body of known length is read at once, so that an unread response holds no connection. */
async function responseOf(incoming: IncomingMessage): Promise<Response> {
  const { statusCode: status = 0, statusMessage: statusText = '', rawHeaders } = incoming;
  const headers: [string, string][] = [];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    headers.push(rawHeaders.slice(i, i + 2) as [string, string]);
  }
  const isBodiless = BODILESS_STATUSES.includes(status);
  const isStream = !isBodiless && incoming.headers['content-length'] === undefined;
  const body = isStream ? streamOf(incoming) : await bufferOf(incoming);
  return new Response(isBodiless ? null : body, { status, statusText, headers });
}

function bufferOf(incoming: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
    incoming.on('end', () => resolve(Buffer.concat(chunks)));
    incoming.on('error', reject);
  });
}

/** On Node.js 26.1, `Readable.toWeb` can still throw an uncaught error when its reader cancels. */
function streamOf(incoming: IncomingMessage): ReadableStream<Uint8Array> {
  const chunks = incoming[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>;
  return new ReadableStream({
    pull: async (controller) => {
      const next = await chunks.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: () => void incoming.destroy(),
  });
}
