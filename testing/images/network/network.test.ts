/** The network as its Pods see it. Each runs an agent that evaluates what the test sends it. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { isPodReady, type Pod, type Service } from '../../../apiserver/controllers';
import { GATEWAY_IP, type Route } from '../../../workloads';
import { startKeelson, type Keelson } from '../..';
import { findProcess, listProcesses } from '../../command/process-table';
import { describeCaller } from '../environment';
import { openRuntime, start, testAt } from '../test-support';
import { Programs } from './programs';
import { ServerNetwork } from './server-network';

/** Answers with its name on port 80, over TCP and UDP. */
const AGENT = `
const name = process.env.NAME;
net.createServer((c) => c.on('error', () => {}).end(name)).listen(80);
const echo = dgram.createSocket('udp4', (_, from) => echo.send(name, from.port, from.address)).bind(80);
const first = (socket, event) => events.once(socket, event).then(([data]) => String(data), (e) => e.code);
const tcp = (host, port = 80) => first(net.connect(port, host), 'data');
const flows = {};
const udp = async (host, port = 80) => {
  const flow = (flows[host + port] ??= dgram.createSocket('udp4'));
  flow.ready ??= new Promise((resolve) => flow.connect(port, host, resolve));
  await flow.ready;
  flow.send('?');
  return first(flow, 'message');
};
const all = async (...to) => {
  const names = new Set();
  for (let i = 0; i < 40; i++) names.add(await tcp(...to));
  return [...names].sort().join();
};
const dig = (name, type) => new dns.promises.Resolver().resolve(name, type);
http.createServer(async (request, response) => {
  const code = Buffer.concat(await request.toArray()).toString();
  response.end(JSON.stringify(await (async () => eval(code))().catch((e) => e.code ?? e.message)));
}).listen(8080);`;

const WAIT = { timeoutMs: 60_000 };
const ZONE = 'default.svc.cluster.local';
const PORTS = [
  { name: 'tcp', port: 81, targetPort: 80 },
  { name: 'udp', port: 81, targetPort: 80, protocol: 'UDP' },
];
const NETWORKING = { nodeIp: '198.19.0.1', hostPorts: [], resolvConf: '' };
const { missing } = new Programs(describeCaller({}));

function test(name: string, body: (t: Test) => Promise<void>) {
  if (missing.length === 0) testAt(t, 'isolated', name, body);
  else t.pass(name, { skip: `needs ${missing.join(' and ')}` });
}

/** A snapshot waits for the controllers, and so for the routes. */
const settle = (k: Keelson) => k.snapshot();

async function addPod(k: Keelson, name: string, spec: object, more: object = {}) {
  const readinessProbe = { tcpSocket: { port: 8080 }, periodSeconds: 1 };
  const env = [{ name: 'NAME', value: name }];
  const containers = [{ name, image: 'node', args: ['-e', AGENT], env, readinessProbe, ...more }];
  const metadata = { name, labels: { name, app: name.length === 1 ? 'web' : name } };
  await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers, ...spec } });
  return (await k.waitFor({ resource: 'pods', name }, isPodReady, WAIT)).status;
}

async function addService(k: Keelson, name: string, more: object = {}) {
  const spec = { selector: { app: 'web' }, ports: PORTS, ...more };
  await k.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec });
  await settle(k);
  return k.get<Service>({ resource: 'services', name });
}

function agent(k: Keelson, pod: string) {
  const path = `/api/v1/namespaces/default/pods/${pod}:8080/proxy/`;
  return async (body: string) => (await k.fetch(path, { method: 'POST', body })).json();
}

test('a cluster', async (t) => {
  const k = await startKeelson({ images: { node: [process.execPath] }, nodes: 2 });
  t.teardown(() => k.stop());
  const one = 'keelson-node-1';
  const two = 'keelson-node-2';
  const web = await addService(k, 'web', { type: 'LoadBalancer' });
  const ports = [
    { containerPort: 80, hostPort: 90 },
    { containerPort: 80, hostPort: 91, hostIP: '127.0.0.1', protocol: 'UDP' },
  ];
  const dnsConfig = { searches: ['example.test'], options: [{ name: 'ndots', value: '3' }] };
  const [ofA, ofB] = await Promise.all([
    addPod(k, 'a', { nodeName: one, hostname: 'a', subdomain: 'peers' }, { ports }),
    addPod(k, 'b', { nodeName: two, dnsConfig }),
    addPod(k, 'c', {}, { image: 'simulated' }),
    addPod(k, 'node', { nodeName: one, hostNetwork: true }),
  ]);
  await settle(k);
  const a = agent(k, 'a');
  const b = agent(k, 'b');
  const node = agent(k, 'node');

  await t.test('Pods reach Pods, Services and the API server', async (t) => {
    t.same([await a(`tcp('${ofB.podIP}')`), await a(`udp('${ofB.podIP}')`)], ['b', 'b']);
    t.equal(await a(`all('web', 81)`), 'a,b', 'also itself, and no simulated Pod');
    t.equal(await a(`all(process.env.WEB_SERVICE_HOST, 81)`), 'a,b');
    t.equal(await a(`all('${web.status.loadBalancer?.ingress?.[0]?.ip}', 81)`), 'a,b');
    t.equal(await a(`all('web', 82)`), 'ECONNREFUSED');
    const ca = `fs.readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/ca.crt')`;
    for (const host of ['process.env.KUBERNETES_SERVICE_HOST', `'kubernetes.default'`]) {
      const get = `https.get({ host: ${host}, path: '/livez', ca: ${ca} })`;
      t.equal(await a(`events.once(${get}, 'response').then(([r]) => r.statusCode)`), 200, host);
    }
  });

  await t.test('Nodes have node ports, host ports and hostNetwork Pods', async (t) => {
    const nodePort = web.spec.ports?.[0]?.nodePort;
    for (const client of [a, b, node]) {
      for (const { hostIP } of [ofA, ofB])
        t.equal(await client(`all('${hostIP}', ${nodePort})`), 'a,b');
      t.equal(await client(`tcp('${ofA.hostIP}', 90)`), 'a');
      t.equal(await client(`tcp('${ofB.hostIP}', 90)`), 'ECONNREFUSED');
      t.equal(await client(`udp('${ofA.hostIP}', 91)`), 'ECONNREFUSED');
      t.equal(await client(`tcp('${ofA.hostIP}')`), 'node');
    }
    t.equal(await node(`udp('127.0.0.1', 91)`), 'a');
  });

  await t.test('affinity and a local traffic policy narrow the choice', async (t) => {
    await addService(k, 'narrow', { sessionAffinity: 'ClientIP' });
    t.match(await a(`all('narrow', 81)`), /^[ab]$/);
    for (const name of ['a', 'b', 'a']) {
      for (const selector of [{ name }, { app: 'web' }]) {
        await addService(k, 'narrow', { sessionAffinity: 'ClientIP', selector });
        t.equal(await a(`all('narrow', 81)`), name, 'an endpoint that returns takes no client');
      }
    }
    await addService(k, 'narrow', { sessionAffinity: 'None', internalTrafficPolicy: 'Local' });
    t.same([await a(`all('narrow', 81)`), await b(`all('narrow', 81)`)], ['a', 'b']);
  });

  await t.test('one UDP flow follows the endpoints', async (t) => {
    for (const name of ['a', 'b', 'ECONNREFUSED', 'a']) {
      await addService(k, 'moving', { selector: { name } });
      t.equal(await a(`udp('moving', 81)`), name);
    }
  });

  await t.test('DNS', async (t) => {
    await addService(k, 'peers', { clusterIP: 'None' });
    await addService(k, 'alias', { type: 'ExternalName', externalName: `web.${ZONE}.` });
    await addService(k, 'loop', { type: 'ExternalName', externalName: `loop.${ZONE}` });
    await a(`echo.send('no query', 53, '${GATEWAY_IP}'), 0`);
    t.equal(await b(`tcp('A.Peers')`), 'a');
    const firsts = `Array.from({ length: 40 }, async () => (await dig('peers.${ZONE}'))[0])`;
    t.ok(
      (await b(`Promise.all(${firsts}).then((ips) => new Set(ips).size > 1)`)) === true,
      'answers rotate',
    );
    t.equal(await b(`all('alias', 81)`), 'a,b');
    const reverse = `${web.spec.clusterIP?.split('.').reverse().join('.')}.in-addr.arpa`;
    t.same(await b(`dig('${reverse}', 'PTR')`), [`web.${ZONE}`]);
    t.match(await b(`dig('_udp._udp.web.${ZONE}', 'SRV')`), [{ name: `web.${ZONE}`, port: 81 }]);
    t.same(await b(`dig('198-18-0-1.default.pod.cluster.local')`), ['198.18.0.1']);
    t.equal(await b(`dig('web.${ZONE}', 'AAAA')`), 'ENODATA');
    t.equal(await b(`dig('loop.${ZONE}')`), 'ESERVFAIL');
    for (const name of [`absent.${ZONE}`, `_udp._tcp.web.${ZONE}`, 'example.test'])
      t.equal(await b(`dig('${name}')`), 'ENOTFOUND', name);
    await k.apply({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: 'many', labels: { 'kubernetes.io/service-name': 'peers' } },
      addressType: 'IPv4',
      endpoints: Array.from({ length: 200 }, (_, i) => ({ addresses: [`10.1.0.${i}`] })),
    });
    await settle(k);
    t.equal(await b(`dig('peers.${ZONE}').then((all) => all.length)`), 203, 'over TCP');
    t.equal(
      await b(`fs.readFileSync('/etc/resolv.conf', 'utf8')`),
      `search ${ZONE} svc.cluster.local cluster.local example.test\nnameserver ${GATEWAY_IP}\noptions ndots:3\n`,
    );
    t.equal(await node(`dig('web.${ZONE}')`), 'ENOTFOUND', 'hostNetwork needs its own policy');
  });

  await t.test("this machine's listeners are out of reach", async (t) => {
    const tcp = createServer((socket) => socket.end('outside')).listen(0, '127.0.0.1');
    const udp = createSocket('udp4', (_, { port, address }) => udp.send('outside', port, address));
    await Promise.all([once(tcp, 'listening'), once(udp.bind(0, '127.0.0.1'), 'listening')]);
    t.teardown(() => void tcp.close());
    t.teardown(() => void udp.close());
    for (const client of [a, node]) {
      for (const host of ['127.0.0.1', GATEWAY_IP]) {
        t.equal(
          await client(`tcp('${host}', ${(tcp.address() as AddressInfo).port})`),
          'ECONNREFUSED',
        );
        t.equal(await client(`udp('${host}', ${udp.address().port})`), 'ECONNREFUSED');
      }
    }
  });

  await t.test('a fork has its own network, and a reset restores the routes', async (t) => {
    const snapshot = await k.snapshot();
    const fork = await k.fork();
    t.teardown(() => fork.stop());
    await k.pods.add({ action: 'never-ready', match: { name: 'a' } });
    await k.waitFor({ resource: 'pods', name: 'a' }, (pod: Pod) => !isPodReady(pod), WAIT);
    await settle(k);
    t.same([await b(`all('web', 81)`), await b(`tcp('a.peers')`)], ['b', 'ENOTFOUND']);
    t.equal(await agent(fork, 'b')(`all('web', 81)`), 'a,b');
    await k.reset(snapshot);
    t.equal(await b(`all('web', 81)`), 'a,b');
  });

  await t.test('a failed Node serves no node port', async (t) => {
    await k.nodes.fail(two);
    await settle(k);
    t.equal(await a(`all('${ofB.hostIP}', ${web.spec.ports?.[0]?.nodePort})`), 'ECONNREFUSED');
  });
});

test("connections go to the Pod's address, and a lost network is opened again", async (t) => {
  const { openPod } = await openRuntime(t, 'isolated');
  const pod = await openPod('web', { ip: '198.18.0.7', networking: NETWORKING });
  const script = `net.createServer((c) => c.end()).listen(80, '127.0.0.1', () => console.log('up'))`;
  for (let round = 0; round < 2; round++) {
    const server = await start(pod, { image: 'node', args: ['-e', script] });
    await server.printed(/up/);
    await t.rejects(pod.connect(80), /ECONNREFUSED 198.18.0.7:80.*listens only on 127.0.0.1/);
    await t.resolves(pod.connect(80, 'localhost'));
    const router = listProcesses()
      .filter(({ parent }) => parent === process.pid)
      .find(({ pid }) => /bwrap.*pod-network/.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8')));
    process.kill(router!.pid, 'SIGKILL');
    t.equal(await server.exited, 137);
  }
});

test('a busy server opens many connections in one turn of its event loop', async (t) => {
  const { openPod } = await openRuntime(t, 'isolated');
  const pod = await openPod('web', { ip: '198.18.0.7', networking: NETWORKING });
  const script = `net.createServer((c) => c.end('hi')).listen(80, () => console.log('up'))`;
  await (await start(pod, { image: 'node', args: ['-e', script] })).printed(/up/);
  let turns = 0;
  const busy = setInterval(() => {
    turns++;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  });
  t.teardown(() => clearInterval(busy));
  const greetings = Array.from({ length: 200 }, async () => text(await pod.connect(80)));
  t.same(await Promise.all(greetings), Array(200).fill('hi'));
  t.ok(turns < 150, `${turns} turns`);
});

test('more routes and peers than fit one transaction take effect', async (t) => {
  const network = new ServerNetwork(describeCaller({}), () => '127.0.0.1:1');
  t.teardown(() => network.close());
  const ip = '198.18.0.7';
  const link = await network.join({ ip, networking: NETWORKING });
  t.teardown(() => link.close());
  t.same(link.warnings, []);
  await t.rejects(network.join({ ip, networking: NETWORKING }), /Another Pod has the address/);
  const targets = Array.from({ length: 300 }, (_, i) => ({ ip, port: i + 1 }));
  const route = { ip: '10.96.0.2', protocol: 'UDP', affinity: { scope: 'a', seconds: 9 } };
  const routes: Route[] = [
    ...targets.map((target) => ({ ...route, port: target.port, targets: [target] })),
    { ...route, port: 999, targets },
    { ...route, ip: 'fd00::1', port: 1, targets },
  ];
  const view = {
    apiIp: () => undefined,
    apiNodeIps: () => [],
    nodeIps: () => [],
    routes: () => routes,
    // Each peer has a port of its own, or all have the same.
    isolations: () =>
      (['ingress', 'egress'] as const).map((direction) => ({
        ip,
        direction,
        allowed: Array.from({ length: direction === 'egress' ? 300 : 3000 }, (_, i) => ({
          ip: `198.18.${i >> 8}.${i & 255}`,
          ports: [{ protocol: 'TCP', span: [1, direction === 'egress' ? i + 2 : 2] } as const],
        })),
      })),
    recordsOf: () => undefined,
  };
  await t.resolves(network.follow(view));
  await t.resolves(network.follow({ ...view, routes: () => [], isolations: () => [] }));
  await network.close();
  t.equal(findProcess(link.pid), undefined);
});

test('where nftables keeps failing, a Pod runs alone and says why', async (t) => {
  const folder = t.testdir();
  const linkWith = async (script: string) => {
    writeFileSync(join(folder, 'nft'), `#!/bin/sh\n${script}`, { mode: 0o755 });
    const network = new ServerNetwork(describeCaller({}), () => '', [folder, '/usr/sbin', '/sbin']);
    const link = await network.join({ ip: '198.18.0.7', networking: NETWORKING });
    await link.close();
    await network.close();
    return link;
  };
  t.match(await linkWith('echo no kernel support >&2; exit 1'), {
    warnings: [/no other Pod, Service or DNS.*no kernel support/],
    hosts: /kubernetes.default.svc/,
  });
  t.same((await linkWith('rm "$0"; exit 1')).warnings, [], 'but not after one failure');
});
