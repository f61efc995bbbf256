import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { createAuthority, issueCertificate, NodeHttpsClient } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { JsonObject } from '../machinery/object';
import type { StoredList, StoredObject } from '../storage';
import { WebhookServer, type WebhookHandler } from '../test-support/webhook-server';
import { parseServiceAddresses, ServiceResolver, WebhookClient } from '.';

function resolver(addresses: string[], spec?: JsonObject, slices: JsonObject[] = []) {
  const stored = (object: JsonObject) => ({ object }) as StoredObject;
  return new ServiceResolver({
    addresses: parseServiceAddresses(addresses),
    random: new SeededRandom('test'),
    hasWorkloads: false,
    storageOf: () => ({
      // The cache lags: only a consistent read finds the Service.
      get: (_path, { kind }) =>
        Promise.resolve(spec && kind === 'consistent' ? stored({ spec }) : undefined),
      list: () => Promise.resolve({ items: slices.map(stored) } as unknown as StoredList),
    }),
  });
}

t.test('calls over loopback', async (t) => {
  const validity = { validDays: 1, nowMs: Date.now() };
  const otherCa = await createAuthority({ commonName: 'other', ...validity });
  const dnsNames = ['hook.system.svc'];
  const server = await WebhookServer.start({ dnsNames, clientCa: otherCa.certificate });
  const https = new NodeHttpsClient();
  t.teardown(() => server.close());
  const clock = new ManualClock();
  const services = resolver(['hook', 'alias'].map((n) => `system/${n}=127.0.0.1:${server.port}`));
  const client = new WebhookClient({ https, services, clock });
  const body = { n: 1 };
  const post = (clientConfig: JsonObject, signal?: AbortSignal) =>
    client.post({ clientConfig, body, timeoutSeconds: 5, responseBytesMax: 100_000, signal });
  const echo = server.handle('/echo', ({ json }) => json);
  const viaService = (name: string) => ({
    service: { namespace: 'system', name, path: '/echo' },
    caBundle: server.caBundle,
  });

  await t.test('the connection is reused and the path is cleaned', async (t) => {
    t.same(await post(echo), body);
    t.same(await post(server.clientConfig('//echo/')), body);
    t.equal(server.requests.at(-1)?.url, '/echo?timeout=5s');
    t.equal(server.connectionCount, 1);
  });

  await t.test('a call succeeds although every idle connection is dead', async (t) => {
    const old = new Set<unknown>();
    const restarting = server.handle('/restart', (_, r) => ({ count: old.add(r.socket).size }));
    await Promise.all([post(restarting), post(restarting), post(restarting)]);
    t.equal(old.size, 3);
    server.handle('/restart', ({ json }, r) => (old.has(r.socket) ? r.destroy() : json));
    t.same(await post(restarting), body);
  });

  await t.test('certificates', async (t) => {
    t.same(await post({ ...echo, caBundle: server.leafBundle }), body, 'a leaf as the bundle');
    t.same(await post(viaService('hook')), body);
    t.equal(server.requests.at(-1)?.headers.host, 'hook.system.svc:443');
    await t.rejects(post(viaService('alias')), /valid for hook.system.svc, not alias.system.svc$/);
    for (const caBundle of ['', btoa(otherCa.certificate)]) {
      await t.rejects(post({ ...echo, caBundle }), /x509: certificate signed by unknown authority/);
    }
    await t.rejects(post({ ...echo, caBundle: 'Cg==' }), /^unable to load root certificates/);
  });

  await t.test("without a caBundle, the system's CAs are trusted", async (t) => {
    const SSL_CERT_FILE = join(t.testdir({ ca: atob(server.caBundle) }), 'ca');
    t.intercept(process, 'env', { value: { SSL_CERT_FILE } });
    const fresh = new WebhookClient({ https: new NodeHttpsClient(), services, clock });
    const limits = { timeoutSeconds: 5, responseBytesMax: 100 };
    t.same(await fresh.post({ clientConfig: { url: echo.url }, body, ...limits }), body);
  });

  await t.test(
    'a response may have large headers, and be compressed within the limit',
    async (t) => {
      const headers = { 'content-encoding': 'gzip', 'set-cookie': 'a'.repeat(20_000) };
      const zipped = (text: string) =>
        post(server.handle('/zip', (_, r) => r.writeHead(200, headers).end(gzipSync(text))));
      t.same(await zipped('{"n":1}'), body);
      await t.rejects(zipped(`${' '.repeat(100_000)}{}`), {
        name: 'WebhookError',
        message: /gzip: /,
      });
    },
  );

  await t.test('misbehaving webhooks', async (t) => {
    const endless = function* () {
      for (;;) yield Buffer.alloc(16_384);
    };
    const elsewhere = { location: `http://127.0.0.1:${server.port}/echo` };
    const upgrade = 'HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n';
    const cases: [WebhookHandler, RegExp][] = [
      [() => clock.advance(5000), /bad\?timeout=5s": context deadline exceeded$/],
      [(_, r) => r.destroy(), /bad\?timeout=5s": EOF$/],
      [(_, r) => r.write('{', () => r.destroy()), /Original error: unexpected EOF$/],
      [(_, r) => r.socket?.end('nonsense\r\n'), /malformed HTTP response/],
      [(_, r) => r.socket?.write(upgrade), /EOF$/],
      [(_, r) => Readable.from(endless()).pipe(r), /exceeds the limit of 100000 bytes$/],
      [(_, r) => r.end(), /^0-length response with status code: 200/],
      [(_, r) => r.end('{"a'), /json parse error: unexpected end of JSON input$/],
      [(_, r) => r.end('[]'), /cannot unmarshal array/],
      [(_, r) => r.writeHead(500).end('boom\n'), /^an error on the server \("boom"\)/],
      [(_, r) => r.writeHead(307, { location: '/bad' }).end(), /stopped after 10 redirects$/],
      [(_, r) => r.writeHead(307, elsewhere).end(), /another origin not followed$/],
    ];
    for (const [handler, message] of cases) {
      await t.rejects(post(server.handle('/bad', handler)), { name: 'WebhookError', message });
    }
    const moved = server.handle('/old', (_, r) => r.writeHead(308, { location: '/echo' }).end());
    t.same(await post(moved), body);
    const caller = new AbortController();
    const abandoned = server.handle('/slow', () => caller.abort());
    await t.rejects(post(abandoned, caller.signal), /context canceled$/);
  });

  await t.test('a server without TLS, and one that has stopped', async (t) => {
    const plain = createServer().listen(0, '127.0.0.1');
    await once(plain, 'listening');
    const config = { ...echo, url: `https://127.0.0.1:${(plain.address() as AddressInfo).port}` };
    await t.rejects(post(config), /server gave HTTP response to HTTPS client$/);
    await once(plain.close(), 'close');
    await t.rejects(post(config), /dial tcp 127.0.0.1:\d+: connect: connection refused$/);
  });

  await t.test('a response streams until it is aborted, with a client certificate', async (t) => {
    const clientCertificate = await issueCertificate(otherCa, {
      commonName: 'proxy',
      organizations: [],
      dnsNames: [],
      ipAddresses: [],
      usages: ['client'],
      ...validity,
    });
    server.handle('/stream', ({ clientSubject }, r) => r.write(clientSubject));
    const caller = new AbortController();
    const response = await https.request({
      method: 'GET',
      host: '127.0.0.1',
      port: server.port,
      path: '/stream',
      headers: {},
      trust: { insecureSkipVerify: true, clientCertificate },
      signal: caller.signal,
    });
    const chunks = response.body[Symbol.asyncIterator]();
    t.equal(String((await chunks.next()).value), 'CN=proxy');
    caller.abort();
    await t.rejects(chunks.next(), /context canceled/);
  });
});

t.test('a Service resolves by flag, ExternalName or ready endpoint', async (t) => {
  const service = { namespace: 'a', name: 'b', port: 443 };
  const resolve = (...args: Parameters<typeof resolver>) => resolver(...args).resolve(service);
  const external = { type: 'ExternalName', externalName: 'localhost' };
  const spec = { ipFamilies: ['IPv4'], ports: [{ name: 'https', port: 443 }] };
  const slice = (address: string, ready = true, owner = 'b') => ({
    metadata: { labels: { 'kubernetes.io/service-name': owner } },
    addressType: address.includes(':') ? 'IPv6' : 'IPv4',
    ports: [
      { name: 'metrics', port: 8080 },
      { name: 'https', port: 9443 },
    ],
    endpoints: [{ addresses: [address], conditions: { ready } }],
  });
  const unusable = [slice('127.0.0.2', false), slice('127.0.0.3', true, 'other')];
  t.same(await resolve(['a/b=[::1]:1'], external), { host: '::1', port: 1 });
  t.same(await resolve([], external), { host: 'localhost', port: 443 });
  t.same(await resolve([], spec, [...unusable, slice('::1')]), { host: '::1', port: 9443 });
  t.equal((await resolve([], spec, [slice('::1'), slice('127.0.0.1')])).host, '127.0.0.1');
  await t.rejects(resolve([]), /service "b" not found .*--service-address a\/b=HOST:PORT/);
  await t.rejects(resolve([], { ports: [{ port: 80 }] }), /no service port 443 found/);
  await t.rejects(resolve([], spec, unusable), /no endpoints available .*--service-address/);
});

t.test('malformed Service addresses are rejected', (t) => {
  const entries = ['', 'b=h:1', 'a/b=h', 'a/b=h:0', 'a/b=h:65536', 'A/b=h:1', 'a/b=https://h:1'];
  for (const entry of [...entries, 'a/b=::1:1', 'a/b=[h]:1']) {
    t.throws(() => parseServiceAddresses([entry]), /Use NAMESPACE\/NAME=HOST:PORT/, entry);
  }
  t.throws(() => parseServiceAddresses(['a/b=h:1', 'a/b=h:2']), /two addresses/);
  t.end();
});
