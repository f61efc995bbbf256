/** Services and `proxy` lead to Pods with a local process. A stand-in plays the kubelet. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { NodeHttpsClient } from '../base/node';
import { HttpsError } from '../base/ports/https-client';
import type { JsonObject } from './machinery/object';
import {
  adding,
  ADMISSION_API,
  responding,
  ruleFor,
  webhookSpec,
} from './test-support/admission-webhooks';
import { EMPTY_WORKLOADS } from './test-support/controlled-api';
import { allPlugins } from './test-support/guarded-api';
import { startTestApi } from './test-support/test-api';
import { WebhookServer } from './test-support/webhook-server';

const CORE = '/api/v1/namespaces/default';
const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const MUTATING = `${ADMISSION_API}/mutatingwebhookconfigurations`;
const ANY = { metadata: { generateName: 'a-' } };
const PROCESS_IP = '198.18.0.5';
const SIMULATED_IP = '198.18.0.6';

const podOf = (app: string) => ({
  metadata: { labels: { app } },
  spec: { containers: [{ name: 'main', image: app, ports: [{ containerPort: 8080 }] }] },
});

/** The Pod `real` has a process, which serves TLS on port 9443 and plain HTTP on port 8080. */
async function start(test: Parameters<typeof startTestApi>[0]) {
  const hook = await WebhookServer.start({ dnsNames: ['real.default.svc'] });
  const web = createServer(({ method, url, headers }, response) => {
    if (url === '/old') response.setHeader('location', '/new').statusCode = 302;
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ method, url, headers }));
  });
  await once(web.listen(0, '127.0.0.1'), 'listening');
  const ports = new Map([
    [9443, hook.port],
    [8080, (web.address() as AddressInfo).port],
  ]);
  const client = new NodeHttpsClient();
  const sockets: Socket[] = [];
  const process = { isRunning: true, sockets };
  const authorized: string[] = [];
  const api = await startTestApi(test, {
    admissionPlugins: allPlugins,
    skipSimulatedWebhooks: true,
    authorizer: () => ({
      authorize: ({ verb }) => {
        authorized.push(verb);
        return Promise.resolve({ isAllowed: true, reason: '' });
      },
    }),
    https: {
      request: (request) =>
        request.connect
          ? client.request(request)
          : Promise.reject(new HttpsError('transport', 'dialed')),
      close: () => client.close(),
    },
    workloads: {
      ...EMPTY_WORKLOADS,
      runsImage: (image) => image === 'real',
      network: {
        hasProcess: (ip) => ip === PROCESS_IP && process.isRunning,
        connect: async (ip, port) => {
          const local = ip === PROCESS_IP && process.isRunning ? ports.get(port) : undefined;
          if (local === undefined) throw new Error('not listening');
          const socket = connect(local, '127.0.0.1');
          await once(socket, 'connect');
          sockets.push(socket);
          return socket;
        },
      },
    },
  });
  test.teardown(() => hook.close().then(() => void web.close()));
  await api.post(`${CORE}/serviceaccounts`, { metadata: { name: 'default' } });
  const addService = (name: string) =>
    api.post(`${CORE}/services`, {
      metadata: { name },
      spec: { selector: { app: name }, ports: [{ name: 'tls', port: 443, targetPort: 9443 }] },
    });
  const addPod = async (name: string, podIP: string) => {
    const { metadata, spec } = podOf(name);
    const { json } = await api.post(`${CORE}/pods`, { metadata: { name, ...metadata }, spec });
    await api.put(`${CORE}/pods/${name}/status`, { ...json, status: { podIP } });
  };
  const setEndpoints = async (name: string, ips: string[], ready = true) => {
    await api.delete(`${SLICES}/${name}`);
    await api.post(SLICES, {
      metadata: { name, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      ports: [{ name: 'tls', port: 9443 }],
      endpoints: ips.map((ip) => ({ addresses: [ip], conditions: { ready } })),
    });
  };
  const setWebhook = async (name: string, fields: JsonObject = {}) => {
    const clientConfig = { service: { namespace: 'default', name }, caBundle: hook.caBundle };
    await api.delete(MUTATING);
    await api.post(MUTATING, { ...ANY, webhooks: [webhookSpec('w', { clientConfig, ...fields })] });
  };
  await Promise.all(['real', 'simulated'].map(addService));
  return { api, hook, process, authorized, addPod, setEndpoints, setWebhook };
}

t.test('a Service', async (t) => {
  const { api, hook, process, addPod, setEndpoints, setWebhook } = await start(t);
  const write = () => api.post(`${CORE}/configmaps`, ANY);
  const noEndpoints = {
    message: /failed calling webhook .* no endpoints available for service "real"$/,
  };
  hook.handle('/', adding('/data', { seen: 'yes' }));
  await setWebhook('real');

  await t.test('is not skipped while its Pod is missing or not Ready', async (t) => {
    t.equal((await write()).status, 201, 'without any sign of a process');
    const deployments = '/apis/apps/v1/namespaces/default/deployments';
    const spec = { selector: { matchLabels: { app: 'real' } }, template: podOf('real') };
    await api.post(deployments, { ...ANY, spec });
    t.match((await write()).json, noEndpoints);
    await api.delete(deployments);
    await addPod('real', PROCESS_IP);
    await setEndpoints('real', [PROCESS_IP], false);
    t.match((await write()).json, noEndpoints);
    t.equal(hook.connectionCount, 0);
  });

  await t.test('leads to the process, over one connection while that lasts', async (t) => {
    await setEndpoints('real', [SIMULATED_IP, PROCESS_IP]);
    for (let count = 0; count < 5; count++) t.same((await write()).json.data, { seen: 'yes' });
    t.equal(hook.connectionCount, 1);
    process.isRunning = false;
    t.match((await write()).json, noEndpoints);
    for (const socket of process.sockets) socket.destroy();
    process.isRunning = true;
    t.equal((await write()).status, 201);
    t.equal(hook.connectionCount, 2);
  });

  await t.test('serves an APIService', async (t) => {
    hook.handle('*', () => ({ resources: [] }));
    await api.post('/apis/apiregistration.k8s.io/v1/apiservices', {
      metadata: { name: 'v1.birds.io' },
      spec: {
        group: 'birds.io',
        version: 'v1',
        groupPriorityMinimum: 1,
        versionPriority: 1,
        service: { namespace: 'default', name: 'real' },
        caBundle: hook.caBundle,
      },
    });
    await api.until(async () => (await api.get('/apis/birds.io/v1/wrens')).status === 200);
    t.equal(hook.requests.at(-1)?.url, '/apis/birds.io/v1/wrens');
  });

  await t.test('of simulated Pods is still skipped, as is the URL of a Pod', async (t) => {
    await setEndpoints('simulated', [SIMULATED_IP]);
    await setWebhook('simulated');
    t.match(String((await write()).headers['warning']), /only simulated endpoints.*--image/);
    await setWebhook('', { clientConfig: { url: `https://${PROCESS_IP}:9443` } });
    t.match(String((await write()).headers['warning']), /was skipped/);
  });
});

t.test('proxy', async (t) => {
  const { api, hook, authorized, addPod, setEndpoints, setWebhook } = await start(t);
  await addPod('real', PROCESS_IP);
  await addPod('simulated', SIMULATED_IP);
  const addEndpoints = (name: string, ip: string) => {
    const addresses = [{ ip, targetRef: { name: 'real', namespace: 'default' } }];
    const subsets = [{ addresses, ports: [{ name: 'tls', port: 9443 }] }];
    return api.post(`${CORE}/endpoints`, { metadata: { name }, subsets });
  };
  await addEndpoints('real', PROCESS_IP);
  await addEndpoints('elsewhere', '192.0.2.1');
  hook.handle('/hello', () => ({ kind: 'Hello' }));

  await t.test('forwards a request without its credentials', async (t) => {
    const headers = { authorization: 'Bearer secret', 'x-own': 'kept' };
    const { json } = await api.get(`${CORE}/pods/real/proxy/a%20b/?watch=1`, headers);
    t.match(json, { method: 'GET', url: '/a%20b/?watch=1', headers: { 'x-own': 'kept' } });
    t.notMatch(JSON.stringify(json), 'secret');
    t.equal(authorized.at(-1), 'get');
    t.match((await api.post(`${CORE}/pods/real:8080/proxy`, {})).json, {
      method: 'POST',
      url: /^\/$/,
    });
    t.equal(authorized.at(-1), 'create');
    for (const id of [
      'pods/https:real:9443',
      'services/https:real:443',
      'services/https:real:tls',
    ]) {
      t.equal((await api.get(`${CORE}/${id}/proxy/hello`)).json.kind, 'Hello', id);
    }
    const base = `${CORE}/pods/real/proxy`;
    t.match(await api.get(base), { status: 301, headers: { location: `${base}/` } });
    t.match(await api.get(`${base}/old`), { status: 302, headers: { location: `${base}/new` } });
  });

  await t.test('makes the links of a page lead through the proxy', async (t) => {
    const base = `${CORE}/pods/https:real:9443/proxy`;
    const served = async (body: string | Buffer, headers = {}) => {
      const all = { 'content-type': 'text/html; charset=utf-8', ...headers };
      hook.handle('/page', (_, out) => out.writeHead(200, all).end(body));
      return (await api.get(`${base}/page`)).text;
    };
    const page = (prefix: string) =>
      `<A title="> href=/a" HREF = '${prefix}/ü?b'>é</A><img ismap src=${prefix}/c>` +
      `<script src="${prefix}/d">'<a href="/e">'</script><!-- <a href="/f"> -->` +
      `<a/href="${prefix}/k?a&amp;b"><!--><a href="${prefix}/l"><xmp><a href="/m"></xmp>` +
      `<a href="g"><a href="//example.com/h"><p href="/i"><a href="${base}/j"><a href="`;
    t.equal(await served(page('')), page(base));
    t.equal(await served(page(`https://${PROCESS_IP}:9443`)), page(base));
    const escaped = `https&#x3A;&#x2F;&#47;${PROCESS_IP}&#x3a;9443`;
    t.equal(await served(page(escaped)), page(base));
    const links = (start: string) => `<a href="${start}a?b&amp;c"><a href="d&#x2F;e">`;
    t.equal(await served(links('&#x2F;')), links(`${base}/`));
    t.equal(await served(gzipSync(page('')), { 'content-encoding': 'gzip' }), page(base));
    t.equal(await served(page(''), { 'content-encoding': 'br' }), page(''));
    t.equal(await served(page(''), { 'content-type': 'text/plain' }), page(''));
    for (const large of ['<a '.repeat(340_000), page('').padEnd(2 ** 21)]) {
      t.ok((await served(large)) === large);
    }
  });

  await t.test('to a Service passes over Ready replicas that have no process', async (t) => {
    const name = 'standby';
    const podIP = '198.18.0.7';
    const { json } = await api.post(`${CORE}/pods`, { ...podOf('real'), metadata: { name } });
    await api.put(`${CORE}/pods/${name}/status`, { ...json, status: { podIP } });
    const addresses = [
      { ip: podIP, targetRef: { name } },
      { ip: PROCESS_IP, targetRef: { name: 'real' } },
    ];
    const subsets = [{ addresses, ports: [{ port: 8080 }] }];
    await api.post(`${CORE}/endpoints`, { metadata: { name: 'replicas' }, subsets });
    const answers = Array.from({ length: 20 }, () => api.get(`${CORE}/services/replicas/proxy/`));
    t.same([...new Set((await Promise.all(answers)).map(({ status }) => status))], [200]);
  });

  await t.test('fails as in a cluster, and reaches nothing else', async (t) => {
    for (const [path, code, message] of [
      [
        'pods/real:81/proxy/',
        503,
        `service: dial tcp ${PROCESS_IP}:81: connect: connection refused`,
      ],
      ['pods/https:real:81/proxy/', 503, 'connection refused'],
      ['pods/real:web/proxy/', 503, 'invalid port'],
      ['pods/ftp:real:21/proxy/', 400, 'invalid pod request'],
      ['pods/real/proxy/?dryRun=All', 400, 'dryRun is not supported'],
      ['pods/absent/proxy/', 404, 'pods "absent" not found'],
      ['pods/simulated/proxy/', 501, '--image'],
      ['pods/real/exec', 400, 'does not have a host'],
      ['pods/real/portforward', 400, 'does not have a host'],
      ['services/real:80/proxy/', 503, 'no service port 80 found for service "real"'],
      ['services/real/proxy/', 503, 'no endpoints available for service "real"'],
      ['services/elsewhere:tls/proxy/', 503, 'no endpoints available'],
    ] as const) {
      t.match((await api.get(`${CORE}/${path}`)).json, { code, message }, path);
    }
  });

  await t.test('is admitted as CONNECT', async (t) => {
    await setEndpoints('real', [PROCESS_IP]);
    await setWebhook('real', { rules: [ruleFor('pods/proxy', { operations: ['CONNECT'] })] });
    hook.handle('/', adding('/path', '/other'));
    t.match((await api.get(`${CORE}/pods/real/proxy/a`)).json, { url: '/other' });
    const request = hook.requests.at(-1)?.json['request'] as JsonObject;
    t.match(request, { operation: 'CONNECT', subResource: 'proxy', name: 'real' });
    t.same(request['object'], { apiVersion: 'v1', kind: 'PodProxyOptions', path: '/a' });
    hook.handle('/', responding({ allowed: false }));
    t.match((await api.get(`${CORE}/pods/real/proxy/a`)).json.message, 'denied the request');
  });
});
