/** The smallest Kubernetes client that an operator needs. It loads in a few milliseconds. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent } from 'node:https';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { sendRequest } from '../../../base/node/network/http-request';

/** The fields that the test operator uses. */
export interface Item {
  metadata: {
    name: string;
    uid?: string;
    generation?: number;
    resourceVersion?: string;
    labels?: Record<string, string>;
  };
  spec?: Record<string, string>;
  data?: Record<string, string>;
  status?: Record<string, unknown>;
  items?: Item[];
}

/** A failure response. */
export class StatusError extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`the server responded with ${code}`);
    this.code = code;
  }
}

/** In a Pod, `ACCOUNT` is the folder of its service account. */
const { KUBECONFIG, ACCOUNT, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env;
const kubeconfig = KUBECONFIG === undefined ? '' : readFileSync(KUBECONFIG, 'utf8');
const field = (name: string): string =>
  new RegExp(`${name}"?: ?"?([^"\n]+)`).exec(kubeconfig)?.[1] ?? '';
const pem = (name: string): Buffer => Buffer.from(field(`${name}-data`), 'base64');
const server = field('server') || `https://${KUBERNETES_SERVICE_HOST}:${KUBERNETES_SERVICE_PORT}`;
const token = ACCOUNT && readFileSync(`${ACCOUNT}/token`, 'utf8');
const agent = new Agent({
  ...(ACCOUNT === undefined
    ? { ca: pem('certificate-authority'), cert: pem('client-certificate'), key: pem('client-key') }
    : { ca: readFileSync(`${ACCOUNT}/ca.crt`) }),
  keepAlive: true,
});

function open(method: string, path: string, body?: object): Promise<IncomingMessage> {
  const authorization = token && { authorization: `Bearer ${token}` };
  const headers = { 'content-type': 'application/json', ...authorization };
  const url = server + path;
  return sendRequest({ url, method, agent, headers, body: body && JSON.stringify(body) });
}

/** Rejects with a {@link StatusError}. */
export async function call(method: string, path: string, body?: object): Promise<Item> {
  const response = await open(method, path, body);
  const parsed = (await json(response)) as Item;
  if ((response.statusCode ?? 0) >= 400) throw new StatusError(response.statusCode ?? 0);
  return parsed;
}

/** Undefined if the object does not exist. */
export function get(path: string): Promise<Item | undefined> {
  return call('GET', path).catch((error: unknown) => {
    if (error instanceof StatusError && error.code === 404) return undefined;
    throw error;
  });
}

/** `isRelist` is set if the change was found by comparing two lists. */
export type OnChange = (
  before: Item | undefined,
  after: Item | undefined,
  isRelist: boolean,
) => void;

/** Lists and watches a collection for good. Resolves with its cache after the first list. */
export function inform(path: string, onChange: OnChange): Promise<ReadonlyMap<string, Item>> {
  const cache = new Map<string, Item>();
  const set = (name: string, after: Item | undefined, isRelist: boolean): void => {
    const before = cache.get(name);
    if (after === undefined) cache.delete(name);
    else cache.set(name, after);
    onChange(before, after, isRelist);
  };
  const run = async (onListed: (listed: typeof cache) => void): Promise<never> => {
    for (;;) {
      const { items = [], metadata } = await call('GET', path);
      const listed = new Map(items.map((item) => [item.metadata.name, item]));
      for (const name of new Set([...cache.keys(), ...listed.keys()]))
        set(name, listed.get(name), true);
      onListed(cache);
      const input = await open(
        'GET',
        `${path}?watch=1&resourceVersion=${metadata.resourceVersion ?? ''}`,
      );
      for await (const line of createInterface({ input })) {
        const { type, object } = JSON.parse(line) as { type: string; object: Item };
        if (type !== 'ERROR')
          set(object.metadata.name, type === 'DELETED' ? undefined : object, false);
      }
    }
  };
  return new Promise((resolve) => void run(resolve));
}
