/** What a new server of each version has and admits, against the real kube-apiserver. */
import t from 'tap';
import { gateProblem, settableGates, type KubernetesVersion } from '../../../apiserver/features';
import { objectsAt, textAt, textsAt } from '../../../apiserver/machinery/fields';
import { canonicalJson } from '../../../apiserver/machinery/json';
import type { JsonObject } from '../../../apiserver/machinery/object';
import { isLongRun } from '../../../base/test-support/run-size';
import { startKeelson } from './servers/keelson';
import { findReference, REFERENCE_VERSIONS, startReference } from './servers/reference';
import type { Server } from './servers/server';

t.setTimeout(600_000);

const RBAC = '/apis/rbac.authorization.k8s.io/v1';
const FLOW_CONTROL = '/apis/flowcontrol.apiserver.k8s.io/v1';
const COLLECTIONS = [
  ...['clusterroles', 'clusterrolebindings', 'roles', 'rolebindings'].map((it) => `${RBAC}/${it}`),
  `${FLOW_CONTROL}/flowschemas`,
  `${FLOW_CONTROL}/prioritylevelconfigurations`,
  '/apis/apiregistration.k8s.io/v1/apiservices',
  '/apis/scheduling.k8s.io/v1/priorityclasses',
  '/api/v1/namespaces',
];

const container = { name: 'c', image: 'i' };
const probe = { tcpSocket: { host: 'example.com', port: 80 } };
const sysctls = [{ name: 'net.ipv4.tcp_rmem', value: '1' }];
const PODS = {
  probe: { containers: [{ ...container, livenessProbe: probe }] },
  sysctl: { containers: [container], securityContext: { sysctls } },
  proc: {
    containers: [{ ...container, securityContext: { procMount: 'Unmasked' } }],
    hostUsers: false,
  },
  bound: { containers: [container], nodeName: 'n' },
};

async function call(server: Server, path: string, body?: object): Promise<JsonObject> {
  const method = body === undefined ? 'GET' : 'POST';
  const request = {
    method,
    path,
    headers: { accept: '*/*' },
    body: body ? JSON.stringify(body) : '',
  };
  const { code, text } = await server.send(request);
  return { ...(text.startsWith('{') && (JSON.parse(text) as JsonObject)), code };
}

/** One line for each object and for each of its rules, whose order does not matter. */
async function objectsOf(server: Server, path: string): Promise<readonly string[]> {
  return objectsAt(await call(server, path), 'items').flatMap((object) => {
    const { spec, subjects, roleRef, aggregationRule, value } = object;
    const { namespace, name, labels, annotations } = object['metadata'] as JsonObject;
    const fields = { labels, annotations, spec, subjects, roleRef, aggregationRule, value };
    return [JSON.parse(JSON.stringify(fields)) as JsonObject, ...objectsAt(object, 'rules')]
      .map((part) => `${JSON.stringify([namespace, name])} ${canonicalJson(part)}`)
      .sort();
  });
}

async function endpointsOf(server: Server): Promise<object> {
  const version = await call(server, '/version');
  return {
    fields: Object.keys(version),
    numbers: Object.entries(version).filter(([name]) => /major|minor/i.test(name)),
    paths: textsAt(await call(server, '/'), 'paths').filter((path) => path.lastIndexOf('/') === 0),
    flagz: (await call(server, '/flagz'))['code'],
    statusz: (await call(server, '/statusz'))['code'],
  };
}

/** What admission makes of pods under each version of a standard, and of a token request. */
async function admissionOf(server: Server): Promise<readonly string[]> {
  const zone = { 'topology.kubernetes.io/zone': 'a' };
  await call(server, '/api/v1/nodes', { metadata: { name: 'n', labels: zone } });
  const lines: string[] = [];
  for (const version of ['latest', 'v1.31', 'v1.34', 'v1.35']) {
    const name = version.replace('.', '-');
    const enforce = 'pod-security.kubernetes.io/enforce';
    const labels = { [enforce]: 'baseline', [`${enforce}-version`]: version };
    const path = `/api/v1/namespaces/${name}`;
    await call(server, '/api/v1/namespaces', { metadata: { name, labels } });
    await call(server, `${path}/serviceaccounts`, { metadata: { name: 'a' } });
    for (const [pod, fields] of Object.entries(PODS)) {
      const spec = { ...fields, serviceAccountName: 'a' };
      const made = await call(server, `${path}/pods`, { metadata: { name: pod }, spec });
      const zoneLabel = textAt(made, 'metadata', 'labels', 'topology.kubernetes.io/zone');
      lines.push(`${version} ${pod} ${JSON.stringify(made['code'])} ${zoneLabel}`);
    }
  }
  const request = { metadata: { uid: 'other' }, spec: {} };
  const token = await call(server, '/api/v1/namespaces/latest/serviceaccounts/a/token', request);
  return [...lines, `token ${JSON.stringify(token['code'])}`];
}

/** The server's gates that keelson does not know, or that have another default there. */
async function wrongGates(server: Server, version: KubernetesVersion): Promise<readonly string[]> {
  const headers = { accept: '*/*' };
  const { text } = await server.send({ method: 'GET', path: '/metrics', headers, body: '' });
  const gates = [...text.matchAll(/^kubernetes_feature_enabled\{name="(\w+)".* (\d)$/gm)];
  return gates.flatMap(([, name = '', value]) => {
    const isOn = value === '1';
    const isRight =
      gateProblem(name, isOn, version) === undefined && settableGates(version)[name] !== !isOn;
    return isRight ? [] : name;
  });
}

for (const kubernetesVersion of isLongRun ? REFERENCE_VERSIONS : (['1.34'] as const)) {
  const binary = findReference(kubernetesVersion);
  const { skip } = binary;
  t.test(`a new server is like kube-apiserver ${kubernetesVersion}`, { skip }, async (t) => {
    const ours = await startKeelson({ kubernetesVersion });
    t.teardown(() => ours.close());
    const theirs = await startReference([], binary.command);
    t.teardown(() => theirs.close());
    for (const path of COLLECTIONS) {
      t.strictSame(await objectsOf(ours, path), await objectsOf(theirs, path), path);
    }
    t.strictSame(await endpointsOf(ours), await endpointsOf(theirs));
    t.strictSame(await wrongGates(theirs, kubernetesVersion), ['AllBeta'], 'which changes others');
    t.strictSame(await admissionOf(ours), await admissionOf(theirs));
  });
}
