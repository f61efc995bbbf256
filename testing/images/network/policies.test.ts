/**
 * NetworkPolicies among nine running Pods: a, b and c in the namespaces x, y and z. Each case tries
 * all pairs through their Services. The expected reachability is that which Kubernetes' `netpol`
 * end-to-end tests demand for the same policies; like them, it ignores a Pod's way to itself.
 */
import t from 'tap';
import { isPodReady, isPodTerminal, type Service } from '../../../apiserver/controllers';
import { GATEWAY_IP } from '../../../workloads';
import { startKeelson } from '../..';
import { describeCaller } from '../environment';
import { testAt } from '../test-support';
import { Programs } from './programs';

/**
 * A dropped packet causes no event. So the agent waits for the attempts that should succeed and for
 * a later one to itself, and then reports all that have.
 */
const AGENT = `
for (const port of [80, 81]) {
  net.createServer((c) => c.on('error', () => {}).end()).listen(port);
  const echo = dgram.createSocket('udp4', (_, from) => echo.send('!', from.port, from.address)).bind(port);
}
const QUERY = Buffer.from('000101000001000000000000' + '0161000001' + '0001', 'hex');
// The router takes a datagram from a port that it has seen for a part of the earlier flow.
let ownPort = 10_000;
function attempt({ host, port, protocol }) {
  const isUdp = protocol === 'UDP';
  const socket = isUdp ? dgram.createSocket('udp4').bind(ownPort++) : net.connect(port, host);
  if (isUdp) socket.send(QUERY, port, host);
  const state = { isOpen: false, end: () => (isUdp ? socket.close() : socket.destroy()) };
  socket.on('error', () => {});
  state.opened = new Promise((resolve) => socket.on(isUdp ? 'message' : 'connect', resolve))
    .then(() => (state.isOpen = true));
  return state;
}
http.createServer(async (request, response) => {
  const targets = JSON.parse(Buffer.concat(await request.toArray()));
  const all = targets.map(attempt);
  const expected = Promise.all(all.map((each, i) => targets[i].isExpected && each.opened));
  await Promise.race([expected, new Promise((resolve) => setTimeout(resolve, 20_000))]);
  const last = attempt({ host: '127.0.0.1', port: 80, protocol: 'UDP' });
  await last.opened;
  for (const each of [...all, last]) each.end();
  response.end(JSON.stringify(all.map((each) => each.isOpen)));
}).listen(8080);`;

const PODS = ['x', 'y', 'z'].flatMap((space) => ['a', 'b', 'c'].map((name) => `${space}/${name}`));
const PORTS = ['TCP', 'UDP'].flatMap((protocol) =>
  [80, 81].map((port) => ({ name: `serve-${port}-${protocol.toLowerCase()}`, protocol, port })),
);
const NAME = 'kubernetes.io/metadata.name';

const labelled = (key: string, value: string) => ({ matchLabels: { [key]: value } });
const having = (key: string, operator: string, ...values: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});
const pod = (name: string) => ({ podSelector: labelled('pod', name) });
const space = (name: string) => ({ namespaceSelector: labelled(NAME, name) });
const notSpace = (name: string) => ({ namespaceSelector: having(NAME, 'NotIn', name) });
const ingress = (...rules: object[]) => ({ policyTypes: ['Ingress'], ingress: rules });
const egress = (...rules: object[]) => ({ policyTypes: ['Egress'], egress: rules });
const intoA = (...from: object[]) => ({ ...pod('a'), ...ingress({ from }) });
const outOfA = (...to: object[]) => ({ ...pod('a'), ...egress({ to }) });
const yIntoA = (...ports: object[]) => ({ ...pod('a'), ...ingress({ from: [space('y')], ports }) });

/** By `PORT/PROTOCOL`: the pairs `FROM>TO` that are denied. A policy is in x unless it says so. */
type Case = [name: string, policies: object[], denied: Record<string, RegExp>];

const NONE = /^$/;
const INTO_X = />x/;
const INTO_A = />x.a/;
const A_BUT_FROM_Y = /^[xz].*>x.a/;

// prettier-ignore
const casesOf = (ipOf: (pod: string) => string): Case[] => [
  ['no ingress', [ingress()], { '80/TCP': INTO_X, '80/UDP': INTO_X }],
  ['nothing at all', [{ policyTypes: ['Ingress', 'Egress'] }], { '80/TCP': /x/ }],
  ['deleted policies', [], { '80/TCP': NONE }],
  ['a Pod selector', [intoA(pod('b'))], { '80/TCP': /^(?!x.b).*>x.a/ }],
  ['one open target', [ingress(), intoA({ podSelector: {}, namespaceSelector: {} })], { '80/TCP': />x.[bc]/ }],
  ['all namespaces', [intoA({ namespaceSelector: {} })], { '80/TCP': NONE }],
  ['a namespace selector', [intoA(space('y'))], { '80/TCP': A_BUT_FROM_Y }],
  ['an expression for Pods', [intoA({ podSelector: having('pod', 'In', 'b') })], { '80/TCP': /^(?!x.b).*>x.a/ }],
  ['an expression for namespaces', [intoA({ namespaceSelector: having(NAME, 'In', 'y') })], { '80/TCP': A_BUT_FROM_Y }],
  ['either selector', [intoA(notSpace('x'), pod('b'))], { '80/TCP': /x.c>x.a/ }],
  ['both selectors', [intoA({ ...notSpace('x'), ...pod('b') })], { '80/TCP': /^(?![yz].b).*>x.a/ }],
  ['both, with several Pods', [intoA({ ...notSpace('x'), podSelector: having('pod', 'In', 'b', 'c') })], { '80/TCP': /^(x..|..a)>x.a/ }],
  ['several Pod selectors', [intoA(pod('b'), pod('c'))], { '80/TCP': /^[yz].*>x.a/ }],
  ['one Pod elsewhere', [intoA({ ...space('y'), ...pod('a') })], { '80/TCP': /^(?!y.a).*>x.a/, '80/UDP': /^(?!y.a).*>x.a/ }],
  ['a port', [yIntoA({ port: 81 })], { '81/TCP': A_BUT_FROM_Y, '80/TCP': INTO_A }],
  ['a UDP port', [yIntoA({ port: 81, protocol: 'UDP' })], { '81/UDP': A_BUT_FROM_Y, '81/TCP': INTO_A }],
  ['stacked policies', [yIntoA({ port: 81 }), yIntoA({ port: 80 })], { '80/TCP': A_BUT_FROM_Y }],
  ['all ingress', [ingress({})], { '80/TCP': NONE, '81/TCP': NONE }],
  ['a named port', [ingress({ ports: [{ port: 'serve-81-tcp' }] })], { '81/TCP': NONE, '80/TCP': INTO_X }],
  ['a named port and a namespace', [yIntoA({ port: 'serve-80-tcp' })], { '80/TCP': A_BUT_FROM_Y, '81/TCP': INTO_A }],
  ['a named port for egress', [egress({ ports: [{ port: 'serve-80-tcp' }] })], { '80/TCP': NONE, '81/TCP': /^x/ }],
  ['only the own namespace', [ingress({ from: [{ podSelector: {} }] })], { '80/TCP': /^[yz].*>x/ }],
  ['no egress of a Pod', [{ ...pod('a'), ...egress() }], { '80/TCP': /^x.a/ }],
  ['no egress of a namespace', [egress()], { '80/TCP': /^x/ }],
  ['both directions', [{ ...intoA(pod('b')), egress: [{ ports: [{ port: 80 }] }], policyTypes: ['Egress', 'Ingress'] }],
    { '80/TCP': /^(?!x.b).*>x.a/, '81/TCP': /^x.a|^(?!x.b).*>x.a/ }],
  ['both ends must agree', [outOfA({ ...space('y'), ...pod('a') }), ...['a', 'b'].map((name) => ({ ...intoA({ ...space('x'), ...pod('a') }), ...pod(name), namespace: 'y' }))],
    { '80/TCP': /^(?!x.a>y.a)(x.a|.*>y.[ab])/ }],
  ['egress to one Pod elsewhere', [outOfA({ ...space('y'), ...pod('a') })], { '80/TCP': /^x.a>(?!y.a)/ }],
  ['egress by an expression', [outOfA(notSpace('y'))], { '80/TCP': /^x.a>y/ }],
  ['a protocol', [{ ...pod('a'), ...ingress({ ports: [{ protocol: 'TCP' }] }) }], { '80/TCP': NONE, '80/UDP': INTO_A }],
  ['all ingress beside a port', [ingress({ ports: [{ port: 80 }] }), ingress({})], { '81/TCP': NONE }],
  ['all egress beside a port', [egress({ ports: [{ port: 80 }] }), egress({})], { '81/TCP': NONE }],
  ['an address block', [outOfA({ ipBlock: { cidr: `${ipOf('y/b')}/32` } })], { '80/TCP': /^x.a>(?!y.b)/ }],
  ['an exception', [outOfA({ ipBlock: { cidr: '192.0.0.0/4', except: [`${ipOf('x/b')}/32`] } })], { '80/TCP': /x.a>x.b/ }],
  ['an exception that another block has', [outOfA({ ipBlock: { cidr: '192.0.0.0/4', except: [`${ipOf('x/b')}/32`] } }), outOfA({ ipBlock: { cidr: `${ipOf('x/b')}/32` } })], { '80/TCP': NONE }],
  ['independent directions', [{ ...pod('a'), ...egress({}) }, { ...pod('a'), ...ingress() }], { '80/TCP': INTO_A }],
  ['SCTP beside no ingress', [ingress(), { ...pod('a'), ...ingress({ ports: [{ port: 81, protocol: 'SCTP' }] }) }], { '81/TCP': INTO_X }],
  ['SCTP is not TCP', [{ ...pod('a'), ...ingress({ ports: [{ port: 81, protocol: 'SCTP' }] }) }], { '81/TCP': INTO_A }],
  // Beyond Kubernetes' cases.
  ['a range of ports', [yIntoA({ port: 70, endPort: 80 })], { '80/TCP': A_BUT_FROM_Y, '81/TCP': INTO_A }],
  ["kind's range of Pods", [outOfA({ ipBlock: { cidr: '10.0.0.0/8' } })], { '80/TCP': NONE }],
  ['only the internet', [outOfA({ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }, { ipBlock: { cidr: '::/0' } })], { '80/TCP': /^x.a/ }],
];

interface Attempt {
  readonly host: string;
  readonly port: number;
  readonly protocol: string;
  readonly isExpected: boolean;
}

async function startModel() {
  const k = await startKeelson({ images: { node: [process.execPath] }, nodes: 2 });
  t.teardown(() => k.stop());
  const podIps = new Map<string, string>();
  const serviceIps = new Map<string, string>();
  for (const name of ['x', 'y', 'z'])
    await k.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  const container = {
    name: 'c',
    image: 'node',
    args: ['-e', AGENT],
    ports: PORTS.map(({ port, ...rest }) => ({ ...rest, containerPort: port })),
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 30 },
  };
  const add = async (key: string, more = {}) => {
    const [namespace = '', name = ''] = key.split('/');
    const metadata = { namespace, name, labels: { pod: name } };
    const nodeName = `keelson-node-${name === 'c' ? 1 : 2}`;
    const spec = { nodeName, containers: [container], ...more };
    await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec });
    const ports = { selector: metadata.labels, ports: PORTS };
    await k.apply({ apiVersion: 'v1', kind: 'Service', metadata, spec: ports });
    const { status } = await k.waitFor({ resource: 'pods', namespace, name }, isPodReady, {
      timeoutMs: 120_000,
    });
    podIps.set(key, status.podIP!);
    const service = await k.get<Service>({ resource: 'services', namespace, name });
    serviceIps.set(key, service.spec.clusterIP!);
  };
  await Promise.all(PODS.map((key) => add(key)));
  const policiesIn = (name: string) =>
    `/apis/networking.k8s.io/v1/namespaces/${name}/networkpolicies`;
  /** An advance waits for the controllers, and so for the rules. */
  const setPolicies = async (policies: readonly object[]) => {
    for (const name of ['x', 'y'])
      await (await k.fetch(policiesIn(name), { method: 'DELETE' })).text();
    for (const [index, { namespace = 'x', ...spec }] of (
      policies as { namespace?: string }[]
    ).entries()) {
      const metadata = { namespace, name: `p${index}` };
      await k.apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec });
    }
    await k.clock.advance(0);
  };
  const attempt = async (from: string, attempts: readonly Attempt[]) => {
    const path = `/api/v1/namespaces/${from.replace('/', '/pods/')}:8080/proxy/`;
    const response = await k.fetch(path, { method: 'POST', body: JSON.stringify(attempts) });
    return (await response.json()) as boolean[];
  };
  /** Resolves with the pairs whose result is not the expected one. */
  const mismatches = async (way: string, denied: RegExp) => {
    const [port, protocol = ''] = way.split('/');
    const rows = PODS.map(async (from) => {
      const attempts = PODS.filter((to) => to !== from).map((to) => ({
        pair: `${from}>${to}`,
        host: serviceIps.get(to)!,
        port: Number(port),
        protocol,
        isExpected: !denied.test(`${from}>${to}`),
      }));
      const results = await attempt(from, attempts);
      return attempts.filter(({ isExpected }, index) => results[index] !== isExpected);
    });
    return (await Promise.all(rows)).flat().map(({ pair }) => pair);
  };
  return { k, add, podIps, serviceIps, setPolicies, attempt, mismatches };
}

const { missing } = new Programs(describeCaller({}));

testAt(t, 'isolated', 'NetworkPolicies', async (t) => {
  if (missing.length > 0) return void t.pass('', { skip: `needs ${missing.join(' and ')}` });
  const { k, add, podIps, serviceIps, setPolicies, attempt, mismatches } = await startModel();
  for (const [name, policies, denied] of casesOf((pod) => podIps.get(pod)!)) {
    await setPolicies(policies);
    for (const [way, pairs] of Object.entries(denied))
      t.same(await mismatches(way, pairs), [], `${name}, ${way}`);
  }

  await t.test('the rules follow the labels of Pods and namespaces', async (t) => {
    const marked = labelled('marked', 'yes');
    const mark = async (path: string) => {
      const headers = { 'content-type': 'application/merge-patch+json' };
      const body = JSON.stringify({ metadata: { labels: marked.matchLabels } });
      await (
        await k.fetch(`/api/v1/namespaces/${path}`, { method: 'PATCH', headers, body })
      ).text();
      await k.clock.advance(0);
    };
    const from = [{ namespaceSelector: marked }, { podSelector: marked }];
    await setPolicies([{ podSelector: marked, ...ingress({ from }) }]);
    t.same(await mismatches('80/TCP', NONE), []);
    await mark('x/pods/a');
    t.same(await mismatches('80/TCP', INTO_A), []);
    await mark('y');
    t.same(await mismatches('80/TCP', A_BUT_FROM_Y), []);
    await mark('x/pods/b');
    t.same(await mismatches('80/TCP', /^(x.c|z..)>x.[ab]/), []);
  });

  await t.test('the rules follow an update of a policy', async (t) => {
    await setPolicies([ingress({})]);
    const metadata = { namespace: 'x', name: 'p0' };
    const spec = ingress();
    await k.apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec });
    await k.clock.advance(0);
    t.same(await mismatches('81/TCP', INTO_X), []);
  });

  await t.test("a new Pod's first packets meet its rules", async (t) => {
    await setPolicies([
      { ...pod('new'), ...egress({ to: [pod('b')] }) },
      { ...pod('b'), ...ingress({ from: [pod('new')] }) },
    ]);
    // No datagram is sent again. The answer from b ends it well, and the one from a badly.
    const script = `const s = dgram.createSocket('udp4', (_, { port }) => process.exit(port - 80));
      s.send('?', 81, '${podIps.get('x/a')}'); s.send('?', 80, '${podIps.get('x/b')}')`;
    const metadata = { namespace: 'x', name: 'new', labels: { pod: 'new' } };
    const containers = [{ name: 'c', image: 'node', args: ['-e', script] }];
    await k.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers, restartPolicy: 'Never' },
    });
    const ended = await k.waitFor(
      { resource: 'pods', namespace: 'x', name: 'new' },
      isPodTerminal,
      { timeoutMs: 60_000 },
    );
    t.equal(ended.status.phase, 'Succeeded');
  });

  await t.test('a Pod needs an egress rule for its own Node, which needs none', async (t) => {
    await add('x/node', { hostNetwork: true });
    const reaches = async (from: string, to: string, isExpected: boolean) => {
      const target = { host: podIps.get(to)!, port: 80, protocol: 'TCP', isExpected };
      t.same(await attempt(from, [target]), [isExpected], `${from}>${to}`);
    };
    await setPolicies([ingress(), egress()]);
    await reaches('x/node', 'x/a', true);
    await reaches('x/a', 'x/node', false);
    await setPolicies([egress({ ports: [{ port: 80 }] })]);
    await reaches('x/a', 'x/node', true);
  });

  await t.test('DNS and the API server need egress rules', async (t) => {
    const api = await k.get<Service>({ resource: 'services', name: 'kubernetes' });
    const reaches = async (from: string, rules: object[], ...expected: boolean[]) => {
      await setPolicies([egress(...rules)]);
      const attempts = [
        { host: GATEWAY_IP, port: 53, protocol: 'UDP' },
        { host: api.spec.clusterIP!, port: 443, protocol: 'TCP' },
        { host: serviceIps.get(from)!, port: 80, protocol: 'TCP' },
      ].map((each, index) => ({ ...each, isExpected: expected[index]! }));
      t.same(await attempt(from, attempts), expected, JSON.stringify(rules));
    };
    const dns = { ...space('kube-system'), podSelector: labelled('k8s-app', 'kube-dns') };
    await reaches('x/a', [], false, false, true);
    const only = (ip: string) => [{ to: [{ ipBlock: { cidr: `${ip}/32` } }] }];
    // Only c is on the control-plane Node.
    for (const from of ['x/a', 'x/c']) {
      await reaches(from, [{ ports: [{ port: 443 }] }], false, false, true);
      await reaches(from, only(api.spec.clusterIP!), false, false, true);
      await reaches(from, only('198.19.0.1'), false, true, true);
    }
    await reaches(
      'x/a',
      [{ to: [dns], ports: [{ port: 53, protocol: 'UDP' }] }],
      true,
      false,
      true,
    );
    await reaches('x/a', [{ ports: [{ port: 53 }, { port: 6443 }] }], false, true, true);
    await reaches('x/a', [{ to: [{ namespaceSelector: {} }] }], true, false, true);
  });
});

void t.test(
  'at the shared level, a policy that would restrict a process is a false pass',
  async (t) => {
    const k = await startKeelson({ images: { agent: 'sleep 600' }, imageLevel: 'shared' });
    t.teardown(() => k.stop());
    const addPolicy = (name: string, spec: object) =>
      k.apply({
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { name },
        spec,
      });
    const addPod = (name: string) =>
      k.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, labels: { name } },
        spec: { containers: [{ name, image: name }] },
      });
    const reported = async (): Promise<unknown[]> => {
      await k.clock.advance(0);
      const fieldSelector = 'involvedObject.kind=NetworkPolicy';
      const events = await k.list({ resource: 'events', namespace: 'default', fieldSelector });
      const names = events.map(({ metadata }) => (metadata as { name: string }).name);
      return names.map((name) => name.split('.')[0]).sort();
    };
    await addPolicy('deny', {});
    await addPolicy('allow-all', { ingress: [{}], egress: [{}] });
    await addPolicy('database', { podSelector: { matchLabels: { name: 'simulated' } } });
    await addPod('simulated');
    t.same(await reported(), [], 'no Pod has a process');
    await addPod('agent');
    t.same(await reported(), ['deny']);
    t.match(
      (await k.findings({ differences: true })).filter(({ kind }) => kind === 'false-pass'),
      [{ name: 'deny' }],
    );
    await addPolicy('one-port', { ingress: [{}], egress: [{ ports: [{ port: 53 }] }] });
    t.same(await reported(), ['deny', 'one-port']);
    t.same(await k.findings({ workloads: true }), []);
  },
);
