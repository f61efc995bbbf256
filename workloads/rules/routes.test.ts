/** Validation and storage of Pod rules, through their routes. */
import t from 'tap';
import { CONFIG_MAPS, isPodReady, JOBS } from '../../apiserver/controllers';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { APP, startPodSimulation } from '../test-support/pods';

void t.test('an invalid rule gets a clear error', async (t) => {
  const sim = await startPodSimulation(t);
  const cases: [object, string][] = [
    [{}, 'missing action (supported: crash, '],
    [
      { action: 'crash', exitcode: 1 },
      'unknown crash option "exitcode" (supported: match, exitCode',
    ],
    [{ action: 'crash', exitCode: 0 }, 'exitCode must be an integer from 1 to 255, got 0'],
    [{ action: 'slow-start' }, 'action "slow-start" requires the option "ms"'],
    [{ action: 'run', logs: 'x'.repeat(9000) }, 'logs must be a string of at most 8192 bytes'],
    [{ action: 'run', match: null }, 'match must be an object'],
    [{ action: 'run', match: { label: 'a' } }, 'unknown match option "label"'],
    [{ action: 'run', match: { image: [] } }, 'match.image must be a string or a non-empty list'],
    [{ action: 'run', match: { name: '^web' } }, 'match.name: "^web" cannot match a name'],
    [{ action: 'run', match: { labels: 'a in' } }, 'match.labels: '],
    [{ action: 'run', match: { labels: { a: 1 } } }, 'match.labels must be an object of strings'],
  ];
  for (const [body, message] of cases) {
    t.match((await sim.api.call('POST', '/keelson/v1/pod-rules', { body })).json, {
      code: 400,
      message,
    });
  }
  await Promise.all([1, 2, 3].map((ms) => sim.rule({ action: 'slow-stop', ms })));
  const rules = { metadata: { namespace: 'kube-system', name: 'keelson-pod-rules' } };
  await sim.client.patch(CONFIG_MAPS, rules, { data: { 2: '{' } });
  t.ok(isPodReady(await sim.run('web')));
  t.match(sim.warnings, [/rule \\"2\\" is ignored/]);
  const { json } = await sim.api.call('DELETE', '/keelson/v1/pod-rules');
  t.match(json.items, [{ id: '1' }, { id: '3' }]);
  t.equal((await sim.api.call('DELETE', '/keelson/v1/pod-rules/1')).status, 404);
});

void t.test('ignore-missing starts the Pods that it matches, and counts them', async (t) => {
  const sim = await startPodSimulation(t);
  await sim.client.create(CONFIG_MAPS, { metadata: { namespace: 'default', name: 'settings' } });
  const env = [{ name: 'A', valueFrom: { configMapKeyRef: { name: 'settings', key: 'a' } } }];
  const spec = {
    containers: [{ ...APP, env, volumeMounts: [{ name: 'tls', mountPath: '/tls' }] }],
    volumes: [{ name: 'tls', secret: { secretName: 'tls' } }],
  };
  for (const name of ['web', 'db']) await sim.run(name, spec);
  await sim.rule({ action: 'run', logs: 'hello' });
  const body = { action: 'ignore-missing', match: { name: 'web' } };
  t.match((await sim.api.call('POST', '/keelson/v1/pod-rules', { body })).json, { matchedPods: 1 });
  t.same([isPodReady(await sim.pod('web')), isPodReady(await sim.pod('db'))], [true, false]);
  const warning = 'MissingReference: Started without ConfigMap settings (key a); Secret tls';
  t.ok((await sim.story('web')).includes(warning));
  const { annotations } = (await sim.pod('web')).metadata;
  t.match(annotations?.['keelson.dev/logs'], /hello/, 'it combines with an older rule');
});

void t.test('a rejected write of a controller is a warning only if it lasts', async (t) => {
  const causes: unknown[] = [];
  const logger: Logger = { ...nullLogger, warn: (_, fields) => causes.push(fields?.['cause']) };
  const sim = await startPodSimulation(t, { controllers: ['job'], server: { logger } });
  const spec = { containers: [APP], restartPolicy: 'Never' as const, serviceAccountName: 'late' };
  const metadata = { namespace: 'default', name: 'a' };
  await sim.client.create(JOBS, { metadata, spec: { template: { spec } } });
  await sim.advance(9_000);
  t.same(causes, []);
  await sim.advance(30_000);
  t.match(causes, [/serviceaccount "late" not found/]);
});
