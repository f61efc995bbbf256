/** Defaults, validation and warnings of the workload kinds, through the API. */
import t from 'tap';
import { utf8 } from '../../../../base/encoding/bytes';
import { DEFAULT_KUBERNETES_VERSION, KUBERNETES_VERSIONS } from '../../../features';
import { listAt, textAt } from '../../../machinery/fields';
import type { Json } from '../../../machinery/object';
import { allPlugins } from '../../../test-support/guarded-api';
import { startTestApi, type TestAnswer, type TestApi } from '../../../test-support/test-api';
import {
  readCases,
  requestsOf,
  verdictIn,
  type Verdict,
  type WorkloadCase,
} from './test-support/cases';

async function play(api: TestApi, one: WorkloadCase, name: string): Promise<TestAnswer> {
  let response: TestAnswer | undefined;
  for (const { method, path, body } of requestsOf(one, name)) {
    if (response !== undefined && response.status >= 400) throw new Error(response.text);
    response = await (method === 'POST'
      ? api.post(path, body)
      : api.patch(path, 'strategic', body));
  }
  return response!;
}

function causesOf({ status, text }: TestAnswer): string[] {
  if (status < 400) return [];
  if (status !== 422) return [text];
  const causes = listAt(JSON.parse(text) as Json, 'details', 'causes').map(
    (cause) => `${textAt(cause, 'field')} ${textAt(cause, 'reason').replace('FieldValue', '')}`,
  );
  return [...new Set(causes)].sort();
}

function warningsOf({ headers }: TestAnswer): string[] {
  const values = [headers['warning'] ?? []].flat();
  return values.map((value) => JSON.parse(value.replace('299 - ', '')) as string).sort();
}

function pick({ json }: TestAnswer, path: string): unknown {
  let value: unknown = json;
  for (const key of path.split('.')) value = (value as Record<string, unknown> | undefined)?.[key];
  return value ?? null;
}

/** The verdict of the server, and the expected one in the same form. */
async function verdicts(
  api: TestApi,
  one: WorkloadCase,
  name: string,
  { causes = [], warnings = [], has = {} }: Verdict,
): Promise<[found: unknown, expected: Verdict]> {
  const response = await play(api, one, name);
  const found = Object.fromEntries(Object.keys(has).map((path) => [path, pick(response, path)]));
  return [
    { causes: causesOf(response), warnings: warningsOf(response), has: found },
    { causes, warnings, has },
  ];
}

t.test('workload kinds', async (t) => {
  // Any user but the administrator is allowed the claim permissions that its groups name.
  const api = await startTestApi(t, {
    admissionPlugins: allPlugins,
    authorizer: () => ({
      authorize({ user, verb, target }) {
        const isGuarded =
          target.kind === 'resource' && ['binding', 'driver'].includes(target.subresource);
        const isAllowed =
          user.name === 'admin' ||
          !isGuarded ||
          user.groups.includes(`${verb} ${target.subresource}/${target.name}`);
        return Promise.resolve({ isAllowed, reason: '' });
      },
    }),
  });

  await t.test('are validated as kube-apiserver validates them', async (t) => {
    for (const [i, [name, one]] of readCases().entries()) {
      const verdict = verdictIn(one, DEFAULT_KUBERNETES_VERSION);
      if (verdict !== null) t.strictSame(...(await verdicts(api, one, `case-${i}`, verdict)), name);
    }
  });

  await t.test('keep their generation if they were stored without newer defaults', async (t) => {
    const container = {
      resources: { limits: { cpu: '100u' } },
      lifecycle: { stopSignal: 'SIGHUP' },
    };
    const tolerating = {
      name: 'r',
      exactly: { deviceClassName: 'c', tolerations: [{ key: 'a' }] },
    };
    const stored: Record<string, WorkloadCase> = {
      pods: {
        container,
        spec: {
          resources: { limits: { cpu: '1' } },
          terminationGracePeriodSeconds: -1,
          tolerations: [{ operator: 'Exists' }],
        },
      },
      jobs: { kind: 'Job', container },
      daemonsets: { kind: 'DaemonSet', container },
      statefulsets: {
        kind: 'StatefulSet',
        spec: { updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
      },
      resourceclaims: { kind: 'ResourceClaim', spec: { devices: { requests: [tolerating] } } },
      resourceslices: {
        kind: 'ResourceSlice',
        spec: { devices: [{ name: 'a', taints: [{ key: 'a', effect: 'None' }] }] },
      },
    };
    for (const [resource, one] of Object.entries(stored)) {
      const { path, body } = requestsOf(one, 'old')[0]!;
      const namespace = path.includes('/default/') ? 'default' : undefined;
      const key = ['/registry', resource, namespace, 'old'].filter(Boolean).join('/');
      const metadata = { name: 'old', namespace, uid: 'u', generation: 1 };
      const value = JSON.stringify({ ...body, metadata });
      await api.kv.commit([{ key: utf8(key), value: utf8(value) }]);
      const label = { metadata: { labels: { a: 'b' } } };
      t.match(
        (await api.patch(`${path}/old`, 'merge', label)).json.metadata,
        { generation: 1 },
        resource,
      );
    }
  });

  await t.test('show an autoscaler in v1 with annotations that convert back', async (t) => {
    const metric = { name: 'qps' };
    const metrics = [
      { type: 'Pods', pods: { metric, target: { type: 'AverageValue', averageValue: '1k' } } },
    ];
    const created = await play(
      api,
      { kind: 'HorizontalPodAutoscaler', spec: { metrics, behavior: {} } },
      'h',
    );
    const url = (version: string) =>
      `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers/h`;
    const first = await api.get(url('v1'));
    t.match(pick(first, 'metadata.annotations'), {
      'autoscaling.alpha.kubernetes.io/metrics':
        '[{"type":"Pods","pods":{"metricName":"qps","targetAverageValue":"1k"}}]',
      'autoscaling.alpha.kubernetes.io/behavior': /^\{"ScaleUp":\{"StabilizationWindowSeconds":0,/,
    });
    t.equal((await api.put(url('v1'), first.json)).status, 200);
    t.strictSame((await api.get(url('v2'))).json.spec, created.json.spec);
  });

  await t.test('print the rows that kube-apiserver prints', async (t) => {
    const headers = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
    const rowOf = async (one: WorkloadCase, subresource = ''): Promise<unknown> => {
      await play(api, one, 'row');
      const url = `${requestsOf(one, 'row')[0]!.path}/row${subresource}`;
      return pick(await api.call('GET', url, { headers }), 'rows.0');
    };
    const status = {
      phase: 'Failed',
      containerStatuses: [{ name: 'c', ready: true, state: { terminated: { exitCode: 3 } } }],
    };
    t.match(await rowOf({ patches: [{ status }] }), {
      cells: ['row', '0/1', 'ExitCode:3'],
      conditions: [{ type: 'Completed', reason: 'Failed' }],
    });
    t.match(await rowOf({ kind: 'Deployment' }, '/scale'), { cells: ['row', 1, 0] });
    t.match(await rowOf({ kind: 'DaemonSet' }), {
      object: { metadata: { annotations: undefined } },
    });
  });

  await t.test('need permissions to allocate a claim and to report on its devices', async (t) => {
    await play(api, { kind: 'ResourceClaim' }, 'guarded');
    const device = { driver: 'd', pool: 'p', device: 'a' };
    const allocation = { devices: { results: [{ ...device, request: 'r' }] } };
    const url = '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/guarded/status';
    for (const [groups, causes] of [
      ['update binding/', ['status.allocation Forbidden', 'status.devices Forbidden']],
      ['patch binding/,associated-node:patch driver/d', ['status.devices Forbidden']],
      ['patch binding/,arbitrary-node:patch driver/d', []],
    ] as const) {
      const headers = {
        'x-user': `jane,${groups}`,
        'content-type': 'application/merge-patch+json',
      };
      const body = { status: { allocation, devices: [device] } };
      t.strictSame(causesOf(await api.call('PATCH', url, { headers, body })), causes, groups);
    }
  });

  await t.test('grant admin access to devices in a labelled namespace', async (t) => {
    const labels = { 'resource.kubernetes.io/admin-access': 'true' };
    await api.patch('/api/v1/namespaces/default', 'merge', { metadata: { labels } });
    const requests = [{ name: 'r', exactly: { deviceClassName: 'c', adminAccess: true } }];
    t.equal(
      (await play(api, { kind: 'ResourceClaim', spec: { devices: { requests } } }, 'admin')).status,
      201,
    );
  });
});

t.test('other versions give their own verdicts on workloads', async (t) => {
  for (const kubernetesVersion of KUBERNETES_VERSIONS.filter(
    (each) => each !== DEFAULT_KUBERNETES_VERSION,
  )) {
    const api = await startTestApi(t, { admissionPlugins: allPlugins, kubernetesVersion });
    for (const [i, [name, one]] of readCases().entries()) {
      // 1.36 is the latest version whose verdicts come from a running server.
      const isCovered = one.upTo === undefined && kubernetesVersion !== '1.36';
      const verdict = isCovered ? null : verdictIn(one, kubernetesVersion);
      if (verdict === null) continue;
      const title = `${kubernetesVersion}: ${name}`;
      t.strictSame(...(await verdicts(api, one, `case-${i}`, verdict)), title);
    }
  }
});

t.test('gates decide what a pod may have, but a stored one keeps its features', async (t) => {
  const spec = { hostnameOverride: 'a', securityContext: { seLinuxChangePolicy: 'MountOption' } };
  const options = { admissionPlugins: allPlugins, kubernetesVersion: '1.34' };
  const featureGates = { HostnameOverride: true, SELinuxMount: true };
  const on = await startTestApi(t, { ...options, featureGates });
  t.match((await play(on, { spec }, 'p')).json.spec, spec);
  const off = await startTestApi(t, { ...options, kv: on.kv });
  const label = { metadata: { labels: { a: 'b' } } };
  t.match((await off.patch('/api/v1/namespaces/default/pods/p', 'merge', label)).json.spec, spec);
  t.strictSame(causesOf(await play(off, { spec }, 'q')), [
    'spec.securityContext.seLinuxChangePolicy NotSupported',
  ]);
});

t.test('in 1.32, a resize may lower a memory limit', async (t) => {
  const featureGates = { InPlacePodVerticalScaling: true };
  const api = await startTestApi(t, { kubernetesVersion: '1.32', featureGates });
  const container = { resources: { limits: { memory: '2Gi' }, requests: { memory: '1Mi' } } };
  const containers = [{ name: 'c', resources: { limits: { memory: '1Gi' } } }];
  const patches = [{ via: 'resize', spec: { containers } }];
  const resized = await play(api, { container, patches }, 'p');
  t.equal(pick(resized, 'spec.containers.0.resources.limits.memory'), '1Gi');
});
