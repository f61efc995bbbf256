/** The server over real TLS: both protocols, certificates, streams, shutdown (K33, K40, K41). */
import { on, once } from 'node:events';
import { Agent, request as httpsRequest } from 'node:https';
import t from 'tap';
import { WebSocket, WebSocketServer } from 'ws';
import { issueCertificate, RealClock, acceptWebSocket } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { DEFAULT_API_SERVER_LIMITS } from '../../limits';
import { echo, startServer, Stream, testPki, type TestPki } from '../../test-support/test-server';
import { get1, open1, open2, session2, textOf } from '../../test-support/tls-client';
import { ApiHttpServer } from './server';

let pki: TestPki;
t.before(async () => {
  pki = await testPki();
});

t.test(
  'requests arrive intact over HTTP/1.1, with the verified certificate (K40, K67)',
  async (t) => {
    const target = await startServer(t, echo);
    const {
      status,
      headers,
      text: body,
    } = await get1(target, {
      method: 'POST',
      path: '/a%2Fb?x=1&x=2',
      body: 'hello',
      pair: pki.client,
    });
    t.equal(status, 200);
    t.same(JSON.parse(body), {
      method: 'POST',
      path: '/a%2Fb',
      query: 'x=1&x=2',
      certificate: { commonName: 'jane', organizations: ['dev', 'ops'] },
      body: 'hello',
    });
    t.match(headers, { warning: 'a, b', 'content-length': String(body.length) });
    const anonymous = JSON.parse((await get1(target)).text) as object;
    t.notOk('certificate' in anonymous, 'no certificate is no mistake');
    const proxied = await get1(target, { path: `https://127.0.0.1:${target.port}/api?x=1` });
    t.match(JSON.parse(proxied.text), { path: '/api', query: 'x=1' }, 'as sent to a proxy');
    const head = await get1(target, { method: 'HEAD' });
    t.equal(head.text, '');
    t.ok(Number(head.headers['content-length']) > 0);
  },
);

t.test('a certificate from another CA gets 401, whatever its subject (K67)', async (t) => {
  const target = await startServer(t, echo);
  const { status, text: body } = await get1(target, { pair: pki.stranger });
  t.equal(status, 401);
  t.match(JSON.parse(body), { kind: 'Status', reason: 'Unauthorized', code: 401 });
});

t.test('with an invalid certificate, a token decides (K67)', async (t) => {
  const target = await startServer(t, echo);
  const headers = { authorization: 'Bearer token' };
  const { status, text } = await get1(target, { pair: pki.stranger, headers });
  t.equal(status, 200);
  t.notMatch(text, 'jane');
  const basic = { pair: pki.stranger, headers: { authorization: 'Basic YTpi' } };
  t.equal((await get1(target, basic)).status, 401, 'another scheme does not make it anonymous');
});

t.test('a certificate expires on an open connection (K67)', async (t) => {
  const target = await startServer(t, echo);
  const session = await session2(target, { cert: pki.client.certificate, key: pki.client.key });
  const agent = new Agent({ keepAlive: true });
  const statuses = async () => [
    (await get1(target, { pair: pki.client, agent })).status,
    (await open2(session, '/')).headers[':status'],
  ];
  t.same(await statuses(), [200, 200]);
  t.capture(RealClock.prototype, 'wallMs', () => Date.now() + 2 * 86_400_000);
  t.same(await statuses(), [401, 401]);
  session.destroy();
  agent.destroy();
});

t.test('a body at the limit is read, one byte more is 413 (K30)', async (t) => {
  const target = await startServer(t, echo);
  t.equal((await get1(target, { method: 'POST', body: 'x'.repeat(16) })).status, 200);
  const over = await get1(target, { method: 'POST', body: 'x'.repeat(17) });
  t.equal(over.status, 413);
  t.match(JSON.parse(over.text), { message: 'Request entity too large: limit is 16' });
  const chunked = await get1(target, { method: 'POST', body: 'x'.repeat(100_000), chunked: true });
  t.equal(chunked.status, 413, 'also when the length is not said beforehand');
  t.equal(chunked.headers.connection, 'close');
});

t.test(
  'HTTP/1.1: headers precede the first event, chunks are unchanged, the end is clean (K33, T21)',
  async (t) => {
    const stream = new Stream();
    const target = await startServer(t, stream.handle);
    const { response } = await open1(target);
    t.equal(response.statusCode, 200);
    t.equal(response.headers['transfer-encoding'], 'chunked');
    const lines = response[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
    stream.push('{"a":1}\n');
    t.equal(String((await lines.next()).value), '{"a":1}\n');
    stream.push('{"b":2}\n');
    t.equal(String((await lines.next()).value), '{"b":2}\n');
    stream.end();
    t.ok((await lines.next()).done);
    t.ok(response.complete, 'with its last chunk');
  },
);

t.test(
  'a watch by WebSocket: a message for each event, a token as subprotocol (K35)',
  async (t) => {
    const stream = new Stream();
    let authorization: string | undefined;
    const target = await startServer(t, async (request) => {
      authorization = request.headers['authorization'];
      return { ...(await stream.handle(request)), hasMessages: true };
    });
    const token = `base64url.bearer.authorization.k8s.io.${Buffer.from('secret').toString('base64url')}`;
    const url = `wss://127.0.0.1:${target.port}/api/v1/pods?watch=1`;
    // A browser adds this header by itself, for a proxy that has asked for a password.
    const options = { ca: target.authority, headers: { authorization: 'Basic YTpi' } };
    const webSocket = new WebSocket(url, [token, 'binary.k8s.io'], options);
    const messages = on(webSocket, 'message');
    const next = async (): Promise<string> => {
      const [message] = (await messages.next()).value as [Buffer];
      return message.toString();
    };
    stream.push('{"a":1}\n');
    stream.push('{"b":2}\n');
    t.equal(await next(), '{"a":1}\n');
    t.equal(await next(), '{"b":2}\n');
    t.equal(authorization, 'Bearer secret');
    t.equal(webSocket.protocol, 'binary.k8s.io', 'the token is not sent back');
    const closed = once(webSocket, 'close');
    stream.end();
    t.equal((await closed)[0], 1000);
  },
);

t.test('an upgrade to an unsupported protocol gets an ordinary response', async (t) => {
  const target = await startServer(t, echo);
  const headers = { connection: 'upgrade', upgrade: 'SPDY/3.1' };
  const { status, text } = await get1(target, { path: '/exec', headers });
  t.equal(status, 200);
  t.match(JSON.parse(text), { path: '/exec' });
});

t.test('HTTP/2: many watches stream on one connection (K33, K40)', async (t) => {
  const streams = new Map<string, Stream>();
  const target = await startServer(t, (request) => {
    const stream = new Stream();
    streams.set(request.path, stream);
    return stream.handle(request);
  });
  const session = await session2(target);
  t.teardown(() => session.destroy());
  const paths = Array.from({ length: 300 }, (_, i) => `/${i}`);
  const open = await Promise.all(paths.map((path) => open2(session, path)));
  t.ok(
    open.every(({ headers }) => headers[':status'] === 200),
    'all have their headers, no event yet',
  );
  t.notOk('transfer-encoding' in (open[0]?.headers ?? {}));
  for (const [path, stream] of streams) stream.push(`${path}\n`);
  for (const stream of streams.values()) stream.end();
  const texts = await Promise.all(open.map(({ stream }) => textOf(stream)));
  t.same(
    texts,
    paths.map((path) => `${path}\n`),
  );
});

t.test('a disconnect aborts the request immediately, on both protocols (K41)', async (t) => {
  const first = new Stream();
  const second = new Stream();
  const target = await startServer(t, (request) =>
    (request.path === '/1' ? first : second).handle(request),
  );
  const { abort } = await open1(target, { path: '/1' });
  abort();
  await first.aborted;
  const session = await session2(target);
  t.teardown(() => session.destroy());
  const { stream } = await open2(session, '/2');
  stream.close();
  await second.aborted;
  t.pass('both were told');
});

t.test('a disconnect in the middle of the body is a bad request, not a server error', async (t) => {
  let report: (error: unknown) => void = () => undefined;
  const failure = new Promise<unknown>((resolve) => (report = resolve));
  let arrived: () => void = () => undefined;
  const arrival = new Promise<void>((resolve) => (arrived = resolve));
  const target = await startServer(t, async (request) => {
    arrived();
    await request.readBody(16).catch(report);
    return { status: 200, headers: {}, body: new Uint8Array() };
  });
  const { port, authority: ca } = target;
  const request = httpsRequest({ host: '127.0.0.1', port, ca, method: 'POST', agent: false });
  request.on('error', () => undefined);
  request.write('{');
  await arrival;
  request.destroy();
  t.match(await failure, { code: 400, message: 'the request body is incomplete' });
});

t.test('the server does not read ahead for a client that stops reading (K20)', async (t) => {
  const stream = new Stream();
  const target = await startServer(t, stream.handle);
  const { response, abort } = await open1(target);
  response.pause();
  const chunks = 400;
  for (let i = 0; i < chunks; i++) stream.push('x'.repeat(64 * 1024));
  let pulled = -1;
  // Stable over several turns: the socket is full and the stream waits.
  for (let same = 0; same < 20; same = pulled === stream.pulled ? same + 1 : 0) {
    pulled = stream.pulled;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  t.ok(stream.pulled < chunks, `pulled ${stream.pulled} of ${chunks}`);
  abort();
  await stream.aborted;
});

t.test(
  'shutdown lets responses finish, closes keep-alive connections and sends GOAWAY (K41, T22)',
  async (t) => {
    const streams = [new Stream(), new Stream()] as const;
    const target = await startServer(
      t,
      (request) => {
        if (request.path === '/1') return streams[0].handle(request);
        return request.path === '/2' ? streams[1].handle(request) : echo(request);
      },
      { shutdownGraceMs: 60_000 },
    );
    const agent = new Agent({ keepAlive: true });
    t.teardown(() => agent.destroy());
    await get1(target, { agent });
    const session = await session2(target);
    t.teardown(() => session.destroy());
    const goaway = new Promise((resolve) => session.once('goaway', resolve));
    const { response } = await open1(target, { path: '/1' });
    const { stream: watch } = await open2(session, '/2');
    const closed = target.server.close();
    await goaway;
    for (const stream of streams) {
      stream.push('last\n');
      stream.end();
    }
    const texts = await Promise.all([textOf(watch), textOf(response)]);
    t.equal(texts.join(''), 'last\nlast\n', 'both streams ended cleanly');
    await closed;
    await t.rejects(get1(target), { code: 'ECONNREFUSED' });
  },
);

t.test('shutdown lets the only response in flight finish, over HTTP/2 (K41)', async (t) => {
  const stream = new Stream();
  const target = await startServer(t, stream.handle, { shutdownGraceMs: 60_000 });
  const session = await session2(target, { settings: { headerTableSize: 0 } });
  t.teardown(() => session.destroy());
  const { stream: watch } = await open2(session, '/');
  const goaway = once(session, 'goaway');
  const closed = target.server.close();
  await goaway;
  const text = 'x'.repeat(3_000_000);
  stream.push(text);
  stream.end();
  t.equal((await textOf(watch)).length, text.length);
  await closed;
});

t.test('shutdown aborts responses that outlast the grace period', async (t) => {
  const stream = new Stream();
  const target = await startServer(t, stream.handle, { shutdownGraceMs: 50 });
  const { response } = await open1(target);
  const cut = new Promise((resolve) => response.once('close', resolve));
  await target.server.close();
  await Promise.all([cut, stream.aborted]);
  t.pass();
});

t.test("a program's own sendMessages serves a watch", async (t) => {
  const stream = new Stream();
  const ca = pki.authority.certificate;
  const server = new ApiHttpServer({
    handle: async (request) => ({ ...(await stream.handle(request)), hasMessages: true }),
    async sendMessages({ request, socket, head, isProtocol }, messages, options) {
      t.strictSame([isProtocol('binary.k8s.io'), options], [true, { binary: false }]);
      const peer = await new Promise<WebSocket>((resolve) => {
        new WebSocketServer({ noServer: true }).handleUpgrade(request, socket, head, resolve);
      });
      for await (const message of messages) peer.send(message);
      peer.close();
    },
    clock: new RealClock(),
    logger: nullLogger,
    limits: DEFAULT_API_SERVER_LIMITS,
    certificate: pki.serving.certificate,
    key: pki.serving.key,
    clientCa: ca,
  });
  const port = await server.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => server.close());
  const client = new WebSocket(`wss://127.0.0.1:${port}/api/v1/pods?watch=1`, { ca });
  stream.push('event');
  t.equal(String((await once(client, 'message'))[0]), 'event');
  stream.end();
  await once(client, 'close');
});

t.test('listening on a port in use rejects with EADDRINUSE', async (t) => {
  const target = await startServer(t, echo);
  const second = new ApiHttpServer({
    acceptWebSocket,
    handle: echo,
    clock: new RealClock(),
    logger: nullLogger,
    limits: DEFAULT_API_SERVER_LIMITS,
    certificate: pki.serving.certificate,
    key: pki.serving.key,
    clientCa: pki.authority.certificate,
  });
  await t.rejects(second.listen({ host: '127.0.0.1', port: target.port }), {
    code: 'EADDRINUSE',
    port: target.port,
  });
});

t.test('new connections get the renewed certificate', async (t) => {
  const target = await startServer(t, echo);
  const nowMs = Date.now();
  const renewed = await issueCertificate(pki.authority, {
    commonName: 'renewed',
    organizations: [],
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    usages: ['server'],
    validDays: 1,
    nowMs,
  });
  target.server.renew({
    certificate: renewed.certificate,
    key: renewed.key,
    clientCa: pki.authority.certificate,
  });
  const { response } = await open1(target);
  const socket = response.socket as unknown as {
    getPeerCertificate(): { subject: { CN: string } };
  };
  t.equal(socket.getPeerCertificate().subject.CN, 'renewed');
  await textOf(response);
});

t.test(
  'impersonated groups arrive separately, in UTF-8, with their commas intact (K69)',
  async (t) => {
    const target = await startServer(t, echo);
    const utf8 = Buffer.from('jörg').toString('latin1');
    const headers = { 'Impersonate-Group': ['a, b', utf8], 'User-Agent': 'x' };
    const { port, authority: ca } = target;
    const first = await new Promise<string>((resolve, reject) => {
      const request = httpsRequest({ host: '127.0.0.1', port, ca, headers, agent: false });
      request.on('response', (response) => void textOf(response).then(resolve, reject));
      request.on('error', reject);
      request.end();
    });
    t.equal((JSON.parse(first) as { groups: string }).groups, 'a, b\njörg');
    const session = await session2(target);
    t.teardown(() => session.destroy());
    const second = await textOf(session.request({ ':path': '/', ...headers }));
    t.equal((JSON.parse(second) as { groups: string }).groups, 'a, b\njörg');
  },
);

t.test("another site's page cannot act anonymously, and a proxy's credential passes", async (t) => {
  const target = await startServer(t, echo);
  const headers = { origin: 'https://site.test' };
  const anonymous = await get1(target, { headers });
  t.match(JSON.parse(anonymous.text), { code: 403, message: /web page of https:\/\/site.test/ });
  const statusWith = async (authorization: string) =>
    (await get1(target, { headers: { ...headers, authorization } })).status;
  t.equal(await statusWith('Basic YTpi'), 403, 'another scheme is no credential');
  t.equal(await statusWith('Bearer token'), 200);
  t.equal((await get1(target, { headers, pair: pki.client })).status, 200);
});
