/** Which requests count as a web page's. `cli/commands/etcd/web-pages.test.ts` has real ones. */
import t, { type Test } from 'tap';
import { allowOrigins, browserRejection, type ServedSocket } from './browser-guard';

type Headers = Readonly<Record<string, string>>;
type Case = readonly [name: string, headers: Headers, verdict: 'pass' | 'site' | 'name'];

const CHROMIUM = { 'user-agent': 'Mozilla/5.0 (X11) AppleWebKit/537.36 Chrome/140.0' };
const LANGUAGE = { 'accept-language': '*', 'accept-encoding': 'gzip, deflate' };
const BY_NAME = { host: 'db.test:2379' };
const BY_ADDRESS = { host: '10.0.0.1:2379' };
const LOOPBACK = { host: '127.0.0.1:2379' };
const SAME_ORIGIN = { 'sec-fetch-site': 'same-origin' };
const ownPage = (host: string): Headers => ({ host, origin: `http://${host}` });

function check(t: Test, cases: readonly Case[], socket: ServedSocket, method = 'GET'): void {
  for (const [name, headers, verdict] of cases) {
    const rejection = browserRejection({ method, headers }, socket);
    const cause = rejection?.includes('a web page of') === true ? 'site' : 'name';
    t.equal(rejection === undefined ? 'pass' : cause, verdict, name);
  }
}

const plain = (): ServedSocket => ({ remoteAddress: '10.0.0.2' });

t.test('other clients pass under any host name', (t) => {
  const clients: Readonly<Record<string, Headers>> = {
    curl: { 'user-agent': 'curl/8.5.0', 'accept-encoding': 'deflate, gzip' },
    Node: { ...LANGUAGE, 'sec-fetch-mode': 'cors', 'user-agent': 'node' },
    Deno: { ...LANGUAGE, 'accept-encoding': 'gzip,br' },
    PowerShell: { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.0' },
    'a monitor that imitates a browser': { ...CHROMIUM, ...LANGUAGE },
    'a monitor': { 'user-agent': 'Mozilla/5.0 (compatible; Monitor/2.0)' },
  };
  check(
    t,
    Object.entries(clients).map(([name, headers]) => [name, { ...BY_NAME, ...headers }, 'pass']),
    plain(),
  );
  t.end();
});

t.test('a GET without Origin', (t) => {
  check(
    t,
    [
      ['an old browser on loopback', { host: '[::1]:2379', ...CHROMIUM }, 'pass'],
      ['a typed name', { ...BY_NAME, ...CHROMIUM, 'upgrade-insecure-requests': '1' }, 'pass'],
      ["a probe with a browser's headers", { ...BY_ADDRESS, ...CHROMIUM, ...LANGUAGE }, 'pass'],
      ['an image on loopback', { ...LOOPBACK, 'sec-fetch-site': 'cross-site' }, 'site'],
      ['an image of another port', { ...LOOPBACK, 'sec-fetch-site': 'same-site' }, 'site'],
      [
        'a link',
        { ...LOOPBACK, 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' },
        'pass',
      ],
      ['typed, through a proxy with TLS', { ...BY_NAME, 'sec-fetch-site': 'none' }, 'pass'],
    ],
    plain(),
  );
  t.end();
});

t.test('a browser on this machine reads under no foreign name', (t) => {
  for (const remoteAddress of ['127.0.0.1', '::1', '::ffff:127.0.0.1']) {
    check(
      t,
      [
        ['rebinding', { ...BY_NAME, ...CHROMIUM }, 'name'],
        ['with a forged User-Agent', { ...BY_NAME, ...LANGUAGE, 'user-agent': 'node' }, 'name'],
        ['with a Range', { ...BY_NAME, ...LANGUAGE, 'accept-encoding': 'identity' }, 'name'],
        ["a probe with a browser's headers", { ...LOOPBACK, ...CHROMIUM }, 'pass'],
        ['Node', { ...BY_NAME, ...LANGUAGE, 'sec-fetch-mode': 'cors' }, 'pass'],
        ['curl', { ...BY_NAME, 'user-agent': 'curl/8' }, 'pass'],
      ],
      { remoteAddress },
    );
  }
  t.end();
});

t.test('a POST', (t) => {
  check(
    t,
    [
      ["a program with a browser's User-Agent", { ...BY_NAME, ...CHROMIUM }, 'pass'],
      ['another site', { ...LOOPBACK, origin: 'https://site.test' }, 'site'],
      ['another port', { ...LOOPBACK, origin: 'http://127.0.0.1:80' }, 'site'],
      ['a sandboxed frame', { ...LOOPBACK, origin: 'null' }, 'site'],
      ['rebinding', { ...BY_NAME, origin: 'http://db.test:2379' }, 'name'],
      ['a name that begins like loopback', ownPage('127.0.0.1.db.test'), 'name'],
      ['a name that ends like loopback', ownPage('notlocalhost'), 'name'],
      ['a name below localhost', ownPage('db.localhost:2379'), 'pass'],
      ["a WebSocket library's default origin", ownPage('[fd00::1]:2379'), 'pass'],
      [
        'a trusted plain origin',
        { ...BY_NAME, ...SAME_ORIGIN, origin: 'http://db.test:2379' },
        'name',
      ],
      ["a proxy's own page", { ...BY_NAME, ...SAME_ORIGIN, origin: 'https://app.test' }, 'pass'],
    ],
    plain(),
    'POST',
  );
  t.end();
});

t.test('over TLS, the certificate proves a name', (t) => {
  const secure = (servername: string | false): ServedSocket => ({
    ...plain(),
    encrypted: true,
    servername,
    getX509Certificate: () => ({ checkHost: (name) => (name === 'db.test' ? name : undefined) }),
  });
  check(t, [['a certified name', SAME_ORIGIN, 'pass']], secure('db.test'));
  check(t, [['an address, with TLS', SAME_ORIGIN, 'pass']], secure(false));
  check(t, [['a name that the certificate lacks', SAME_ORIGIN, 'name']], secure('site.test'));
  t.end();
});

t.test('allowed origins pass', (t) => {
  const open = plain();
  allowOrigins(open, ['https://app.test', 'http://db.test:2379']);
  check(
    t,
    [
      ['a named origin', { ...LOOPBACK, origin: 'https://app.test' }, 'pass'],
      ['its other scheme', { ...LOOPBACK, origin: 'http://app.test' }, 'site'],
      ['a named host', ownPage('db.test:2379'), 'pass'],
      ['another host', ownPage('site.test:2379'), 'name'],
    ],
    open,
  );
  allowOrigins(open, ['*']);
  check(t, [['any origin', { ...LOOPBACK, origin: 'https://site.test' }, 'pass']], open);
  t.end();
});
