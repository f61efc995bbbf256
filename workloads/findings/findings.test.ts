/** Each finding about workloads, beside the healthy objects that resemble it. */
import t, { type Test } from 'tap';
import type { FindingPage } from '../../apiserver/control';
import {
  kindOf,
  NAMESPACES,
  STATEFUL_SETS,
  STORAGE_CLASSES,
  type StoredObject,
} from '../../apiserver/controllers';
import { confinedHttpsClient } from '../../apiserver/test-support/webhook-server';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import {
  app,
  claim,
  crd,
  job,
  mounting,
  RECREATE,
  service,
  template,
  web,
  withClaim,
  workload,
  type Manifest,
} from '../test-support/manifests';
import { OPERATOR, startProcessSimulation } from '../test-support/processes';
import { APP, startPodSimulation, type PodSimulation } from '../test-support/pods';

let sim: PodSimulation;
let lastNamespace = 0;

t.before(async () => {
  const server = { serviceAddress: ['default/local=127.0.0.1:9'], https: confinedHttpsClient() };
  sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES, server });
});

const read = async (query: string): Promise<FindingPage> =>
  (await sim.api.get(`/keelson/v1/findings?${query}`)).json as unknown as FindingPage;

async function create(namespace: string | undefined, [apiVersion, kind, name, rest]: Manifest) {
  const resource = `${kind.toLowerCase().replace(/s$/, 'se')}s`;
  const { metadata } = rest as { metadata?: object };
  await sim.client.create(kindOf<StoredObject>(apiVersion, kind, resource), {
    ...rest,
    metadata: { name, namespace, ...metadata },
  });
  await sim.idle();
}

/** Creates the objects in a namespace of their own, which the results call `ns`. */
async function findingsOf(manifests: readonly Manifest[], namespace = `n${++lastNamespace}`) {
  if (namespace.startsWith('n')) await create(undefined, ['v1', NAMESPACES.kind, namespace, {}]);
  for (const manifest of manifests) await create(namespace, manifest);
  const { workloads = [] } = await read('workloads=true');
  return workloads
    .filter((each) => each.namespace === namespace)
    .map(({ kind, message, remedy }) =>
      `${kind}: ${message} ${remedy}`.replaceAll(`${namespace}/`, 'ns/'),
    );
}

async function finds(t: Test, manifests: readonly Manifest[], ...expected: (string | RegExp)[]) {
  const found = await findingsOf(manifests);
  t.equal(found.length, expected.length, found.join('\n'));
  if (expected.length > 0) t.match(found, expected);
}

t.test('what is not Ready names its root cause and a remedy', async (t) => {
  const secretKeyRef = (name: string) => ({
    name: 'A',
    valueFrom: { secretKeyRef: { name, key: 'k' } },
  });
  await finds(
    t,
    [
      job('other'),
      job('sign', app({ args: ['--secret=tls'] })),
      ['v1', 'Secret', 'empty', {}],
      web({
        ...mounting({ secret: { secretName: 'tls' } }),
        initContainers: [{ ...APP, name: 'init', env: [secretKeyRef('empty')] }],
      }),
    ],
    /^not-ready: Deployment ns\/web is not Ready \(0 of 1 Pods\): Secret empty has no key k; Secret tls is missing\. .*A Job \(sign\).*ignore-missing/,
  );
  const noAccount = { serviceAccountName: 'late' };
  for (const manifest of [web(noAccount), workload('StatefulSet', noAccount), job('a', noAccount)])
    await finds(t, [manifest], /serviceaccount "late" not found\. Create the ServiceAccount/);
  const quota: Manifest = ['v1', 'ResourceQuota', 'q', { spec: { hard: { pods: '1' } } }];
  await finds(t, [quota, web({}, { replicas: 2 })], /\(1 of 2 Pods\): .*exceeded quota.*Raise/);
  await finds(t, [web(withClaim)], /persistentvolumeclaim "data" not found.*Create it/);
  const fast = claim('ReadWriteOnce', { storageClassName: 'fast' });
  await finds(
    t,
    [fast, web(withClaim, RECREATE)],
    /data is not bound: storageclass.*"fast".*Create the/,
  );
  await finds(t, [fast], /^not-ready: PersistentVolumeClaim ns\/data is not bound/);
  await finds(
    t,
    [web(app({ resources: { requests: { cpu: '999' } } }))],
    /Insufficient cpu.*--node-cpu/,
  );
  await finds(t, [web(app({ image: 'web:' }))], /InvalidImageName.*Correct the image/);
  await finds(
    t,
    [web({ readinessGates: [{ conditionType: 'a.io/b' }] })],
    /"a.io\/b".*sets the condition/,
  );
  await finds(t, [web({}, { minReadySeconds: 60 })], /minReadySeconds.*clock advance 60s/);
  await finds(t, [job('a', {}, { suspend: true })], /Job ns\/a has not completed: it is suspended/);
  await finds(t, [web({}, { replicas: 0 }), job('done'), workload('DaemonSet'), claim()]);
  t.same(await read(''), { items: [], truncated: [] }, 'only a caller that asks gets them');
});

t.test('a rollout that is stuck behind ready Pods, unless its strategy stops it', async (t) => {
  const updated = async (updateStrategy: object) => {
    await findingsOf([workload('StatefulSet', {}, { minReadySeconds: 5, updateStrategy })]);
    await sim.advance(6000);
    const metadata = { namespace: `n${lastNamespace}`, name: 'web' };
    await sim.client.patch(
      STATEFUL_SETS,
      { metadata },
      { spec: { template: template(app({ image: 'web:2' })) } },
    );
    const { workloads = [] } = await read('workloads=true');
    return workloads.filter((each) => each.namespace === metadata.namespace);
  };
  t.match(await updated({}), [{ message: /has not finished its rollout: .*minReadySeconds/ }]);
  t.same(await updated({ type: 'OnDelete' }), []);
  t.same(await updated({ rollingUpdate: { partition: 1 } }), []);
});

t.test('a webhook without a process is the cause, and no warning of its own', async (t) => {
  const webhook = {
    name: 'pods.a.io',
    clientConfig: { service: { namespace: 'kube-system', name: 'absent' } },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': `n${lastNamespace + 1}` } },
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  };
  await create(undefined, [
    'admissionregistration.k8s.io/v1',
    'ValidatingWebhookConfiguration',
    'v',
    { webhooks: [webhook] },
  ]);
  await finds(t, [web()], /failed calling webhook "pods.a.io".*--service-address/);
  t.same(
    sim.warnings.filter((line) => !line.startsWith('reconcile failed')),
    [],
  );
});

t.test('a Pod rule is named, and what it lets start is a finding', async (t) => {
  await sim.rule({ action: 'crash', match: { image: 'crashes' }, exitCode: 3, message: 'no db' });
  await sim.rule({ action: 'never-ready', match: { image: 'hangs' } });
  await sim.rule({ action: 'ignore-missing', match: { image: 'lenient' } });
  const crashes = app({ image: 'crashes' });
  await finds(
    t,
    [web(crashes)],
    /keeps exiting with code 3 \(Error\): no db\. The Pod rule 1 \(crash\)/,
  );
  await finds(
    t,
    [job('a', crashes, { backoffLimit: 0 })],
    /has failed \(BackoffLimitExceeded\).*code 3/,
  );
  await finds(t, [web(app({ image: 'hangs' }))], /runs, but is not ready: Readiness.*rule 2/);
  await finds(
    t,
    [web(app({ image: 'lenient', envFrom: [{ secretRef: { name: 's' } }] }), { replicas: 2 })],
    'missing-reference: Deployment ns/web started without Secret s.',
  );
});

t.test('a cause that no code here knows is quoted from its Event', async (t) => {
  await sim.rule({ action: 'manual', match: { name: 'stuck' } });
  const { metadata } = await sim.run('stuck');
  const involvedObject = { kind: 'Pod', namespace: 'default', name: 'stuck', uid: metadata.uid };
  const event = { involvedObject, type: 'Warning', reason: 'New', message: 'the moon is full' };
  t.match(await findingsOf([['v1', 'Event', 'e', event]], 'default'), [
    /Pod ns\/stuck is not Ready: the moon is full/,
  ]);
});

t.test('a process that crashes shows its last output', async (t) => {
  const { api, run, runtime, idle } = await startProcessSimulation(t);
  await run('operator', { containers: [OPERATOR], restartPolicy: 'Never' });
  runtime.last.print('panic: no such kind\n');
  runtime.last.exit(2);
  await idle();
  t.match((await api.get('/keelson/v1/findings?workloads=true')).json, {
    workloads: [
      { message: /has failed: .* exited with code 2/, evidence: ['manager | panic: no'] },
    ],
  });
});

t.test('a Service without Pods, unless something may supply them', async (t) => {
  await finds(
    t,
    [web(), service({ app: 'wbe' })],
    /Service ns\/web selects no Pod.*app=wbe.*Deployment ns\/web, with app=web/,
  );
  const labelled = (name: string, labels: object): Manifest => {
    const template = { metadata: { labels }, spec: { containers: [APP] } };
    return [
      'apps/v1',
      'Deployment',
      name,
      { spec: { selector: { matchLabels: labels }, template } },
    ];
  };
  const near = [labelled('a', { role: 'a' }), labelled('b', { app: 'web-b' })];
  await finds(t, [...near, service({ app: 'web' })], /closest is Deployment ns\/b,/);
  const leader = service({ app: 'web', role: 'leader' });
  await finds(t, [web(), leader], /^service-without-pods.*no label role/);
  const role = (verb: string): Manifest => [
    'rbac.authorization.k8s.io/v1',
    'Role',
    'r',
    { rules: [{ apiGroups: [''], resources: ['pods'], verbs: [verb] }] },
  ];
  await finds(t, [web(), leader, role('patch')]);
  await finds(t, [web(), service({ app: 'wbe' }), role('patch')], 'service-without-pods');
  await finds(t, [web(), service({ app: 'worker' }, {}, 'worker'), role('create')]);
  await finds(t, [web(), service({ app: 'wbe' }), role('create')], 'service-without-pods');
  await finds(t, [
    web({}, { replicas: 0 }),
    service({ app: 'web', 'statefulset.kubernetes.io/pod-name': 'web-3' }),
  ]);
  await finds(t, [service({ app: 'alone' })], 'service-without-pods');
  t.notMatch((await findingsOf([service({ app: 'x' }, {}, 'local')], 'default')).join(), 'Service');

  for (const kind of ['Database', 'ServiceMonitor']) await create(undefined, crd(kind, 'a.io'));
  const db = service({ app: 'db' }, {}, 'db');
  await finds(t, [web(), db, ['a.io/v1', 'Database', 'db', {}]]);
  await finds(t, [web(), db, ['a.io/v1', 'ServiceMonitor', 'db', {}]], 'service-without-pods');
});

t.test('a port name that no container declares', async (t) => {
  const ports = [{ name: 'http', containerPort: 80 }];
  const probed = (port: string | number) =>
    web(app({ ports, readinessProbe: { httpGet: { port } } }));
  const sending = (port: object) => service({ app: 'web' }, port);
  await finds(
    t,
    [probed('htpp'), sending({ targetPort: 'web' })],
    /^unknown-port: Deployment ns\/web has a readinessProbe on the port htpp.*\(http\)/,
    /^unknown-port: Service ns\/web sends port 80 to the TCP port web.*\(http\)/,
  );
  await finds(
    t,
    [probed('http'), sending({ targetPort: 'http', protocol: 'UDP' })],
    'UDP port http',
  );
  await finds(t, [
    probed(81),
    sending({ targetPort: 82 }),
    service({ app: 'web' }, { targetPort: 'http' }, 'b'),
  ]);
});

t.test('a headless Service may list a port that is turned off', async (t) => {
  const ports = ['cql', 'tls'].map((name, index) => ({ name, port: 1 + index, targetPort: name }));
  const headless: Manifest = [
    'v1',
    'Service',
    'db',
    { spec: { clusterIP: 'None', selector: { app: 'web' }, ports } },
  ];
  await finds(t, [web(app({ ports: [{ name: 'cql', containerPort: 1 }] })), headless]);
  await finds(t, [web(), headless], 'port cql', 'port tls');
});

t.test('an Ingress or webhook without its Service or port', async (t) => {
  const ingress = (...backends: [string, object][]): Manifest => {
    const paths = backends.map(([name, port]) => ({
      path: '/',
      pathType: 'Prefix',
      backend: { service: { name, port } },
    }));
    return ['networking.k8s.io/v1', 'Ingress', 'i', { spec: { rules: [{ http: { paths } }] } }];
  };
  const served = [web(), service({ app: 'web' })];
  await finds(
    t,
    [
      ...served,
      ingress(['wbe', { number: 80 }], ['web', { number: 81 }], ['web', { name: 'https' }]),
    ],
    /^missing-backend: Ingress ns\/i refers to the Service ns\/wbe, which does not exist.*\(web\)/,
    /the port 81.*\(80\)/,
    /the port https.*\(http\)/,
  );
  await finds(t, [
    ...served,
    ingress(
      ['web', { number: 80 }],
      ['web', { name: 'http' }],
      ['redirect', { name: 'use-annotation' }],
    ),
  ]);

  const webhooks = ['gone', 'local'].map((name) => ({
    name: `${name}.a.io`,
    clientConfig: { service: { namespace: 'default', name } },
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  }));
  await create(undefined, [
    'admissionregistration.k8s.io/v1',
    'MutatingWebhookConfiguration',
    'w',
    { webhooks },
  ]);
  const { workloads = [] } = await read('workloads=true');
  t.same(
    workloads
      .filter(({ name }) => name === 'w')
      .map(({ resource, message }) => [resource, message]),
    [
      [
        'mutatingwebhookconfigurations.admissionregistration.k8s.io',
        'MutatingWebhookConfiguration w refers to the Service default/gone, which does not exist.',
      ],
    ],
  );
});

t.test('a claim for one Node under several Pods', async (t) => {
  await finds(
    t,
    [claim(), web(withClaim, { replicas: 2 })],
    /^not-ready: .*\(1 of 2 Pods\): Multi-Attach error.*own claim/,
    /^single-node-volume: .* has 2 Pods that share the ReadWriteOnce claim data/,
  );
  await finds(t, [claim(), web(withClaim)], /has a rolling update.*Recreate/);
  await finds(t, [claim(), web(withClaim, RECREATE)]);
  await finds(t, [claim(), web(withClaim, { strategy: { rollingUpdate: { maxUnavailable: 1 } } })]);
  await finds(t, [claim(), web(withClaim, { replicas: 0 })]);
  const provisioner = 'volumes.keelson.dev';
  await sim.client.create(STORAGE_CLASSES, { metadata: { name: 'shares' }, provisioner });
  const shared = claim('ReadWriteMany', { storageClassName: 'shares' });
  await finds(t, [shared, web(withClaim, { replicas: 2 })]);
  const nodeSelector = { 'kubernetes.io/hostname': 'keelson-node-2' };
  await finds(t, [claim(), web({ ...withClaim, nodeSelector }, { replicas: 2 })]);
});

t.test('a budget that allows no eviction of healthy Pods', async (t) => {
  const budget = (spec: object, name = 'b'): Manifest => [
    'policy/v1',
    'PodDisruptionBudget',
    name,
    { spec: { selector: { matchLabels: { app: 'web' } }, ...spec } },
  ];
  const two = web({}, { replicas: 2 });
  await finds(
    t,
    [web(), budget({ minAvailable: 1 })],
    /^blocked-drain: .*minAvailable is 1, with 1 Pod of Deployment ns\/web/,
  );
  await finds(t, [two, budget({ minAvailable: '60%' })], 'minAvailable is 60%');
  await finds(t, [two, budget({ maxUnavailable: 0 })], 'maxUnavailable is 0');
  await finds(
    t,
    [two, budget({ minAvailable: 1 }), budget({ maxUnavailable: 1 }, 'c')],
    'two budgets',
  );
  await finds(t, [two, budget({ minAvailable: 1 })]);
  await finds(t, [web(), job('hook'), budget({ minAvailable: 1 })], 'minAvailable is 1');
  await finds(t, [two, job('hook'), budget({ maxUnavailable: 1 })], /every drain: .*hook-.*Narrow/);
  await finds(t, [web({}, { replicas: 0 }), budget({ minAvailable: 1 })]);
  await finds(
    t,
    [web(app({ image: 'web:' }), { replicas: 2 }), budget({ minAvailable: 1 })],
    /^not-ready/,
  );
});
