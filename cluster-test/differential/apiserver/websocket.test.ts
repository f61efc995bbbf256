/** Handshakes of WebSocket watches. A long run checks the recorded codes against kube-apiserver. */
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import t, { type Test } from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { Workspace } from '../../launch/workspace';
import type { Endpoint } from './reads/connection';
import { runKeelsonUp } from './servers/keelson-up';
import { findReference, startReference } from './servers/reference';
import { USERS } from './servers/server';

type Headers = Readonly<Record<string, string | undefined>>;

const TOKEN = `base64url.bearer.authorization.k8s.io.${Buffer.from('admin').toString('base64url')}`;
const origins = (code: number, ...texts: (string | undefined)[]): [number, Headers][] =>
  texts.map((origin) => [code, { origin }]);
const offering = (names: string): Headers => ({ 'sec-websocket-protocol': names });
const byToken = (names: string): Headers => ({ ...offering(names), authorization: undefined });

/** The code, and the headers that differ from a valid handshake. */
const CASES: readonly (readonly [number, Headers])[] = [
  ...origins(101, 'https://a.test', 'localhost:8080', '/x', '*', 'file://', 'http://[::1]:3'),
  ...origins(403, undefined, '', 'null', 'localhost', '127.0.0.1:80', 'http://a b', 'http://a:b'),
  [101, offering('one')],
  [400, offering('one, two')],
  [403, { ...offering('one, two'), origin: undefined }],
  [101, byToken(`${TOKEN}, one`)],
  [101, byToken(`one,${TOKEN}`)],
  [400, byToken(`${TOKEN}, one, two`)],
  [401, byToken(TOKEN)],
  [401, byToken(`${TOKEN}, ${TOKEN}, one`)],
  [400, offering(`${TOKEN}, one`)],
  [400, { 'sec-websocket-version': '8', origin: undefined }],
  [400, { 'sec-websocket-key': undefined }],
];

function codeOf({ url, tls }: Endpoint, path: string, changed: Headers): Promise<unknown> {
  const all: Headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    authorization: 'Bearer admin',
    origin: 'https://a.test',
    ...changed,
  };
  const headers = Object.fromEntries(Object.entries(all).filter(([, text]) => text !== undefined));
  return new Promise((resolve, reject) => {
    const request = get(url + path, { ca: tls.ca, headers, agent: false });
    for (const event of ['response', 'upgrade'] as const) {
      request.on(event, ({ statusCode, socket }: IncomingMessage) => {
        resolve(statusCode);
        socket.destroy();
      });
    }
    request.on('error', reject);
  });
}

async function checkCodes(test: Test, endpoint: Endpoint): Promise<void> {
  for (const [code, headers] of CASES) {
    const found = await codeOf(endpoint, '/api/v1/namespaces?watch=true', headers);
    test.equal(found, code, JSON.stringify(Object.entries(headers)));
  }
  const bare = { origin: undefined };
  test.equal(await codeOf(endpoint, '/api/v1/none?watch=true', bare), 404);
  test.equal(await codeOf(endpoint, '/api/v1/namespaces', bare), 200, 'a list is not upgraded');
}

t.test('keelson opens the WebSockets that kube-apiserver opens', async (t) => {
  const workspace = new Workspace('websocket');
  t.teardown(() => workspace.close());
  const options = { kind: 'memory', features: {}, users: USERS, flags: [] } as const;
  const { url, authority } = await runKeelsonUp(workspace, options);
  await checkCodes(t, { url, tls: { ca: authority } });
});

if (isLongRun) {
  const { command, skip } = findReference('1.34');
  t.test('kube-apiserver gives the recorded codes', { skip }, async (t) => {
    const server = await startReference([], command);
    t.teardown(() => server.close());
    await checkCodes(t, server.endpoint);
  });
}
