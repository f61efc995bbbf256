/** keelson accepts the admission files that kube-apiserver accepts, unless it would drop a protection. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseAuditPolicy } from '../../../../apiserver/audit';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { make, pod } from '../../../../apiserver/test-support/admission';
import { startTestApi } from '../../../../apiserver/test-support/test-api';
import { confinedHttpsClient } from '../../../../apiserver/test-support/webhook-server';
import { standardPlugins } from '../../../../runtime/api-entry';
import type { AdmissionOptions } from '../../../../runtime/apiserver/admission-file';
import { checkApiFiles } from '../../../../runtime/apiserver/check-options';
import {
  ADMISSION_FILES,
  admissionText,
  eventLimits,
  podSecurity,
  type AdmissionFile,
} from './files';
import { HARDENING_FILE, HARDENING_PLUGINS, playHardening, type Send } from './hardening';

const directory = t.testdir();

function optionsOf(file: AdmissionFile): AdmissionOptions & { admissionControlConfigFile: string } {
  writeFileSync(join(directory, 'file'), admissionText(file));
  writeFileSync(join(directory, 'other.yaml'), JSON.stringify(file.other ?? {}));
  const enableAdmissionPlugins = file.enabled === undefined ? [] : [file.enabled];
  return { admissionControlConfigFile: join(directory, 'file'), enableAdmissionPlugins };
}

t.test('an error names the file and the mistake', (t) => {
  for (const [title, file] of Object.entries(ADMISSION_FILES)) {
    const warnings: string[] = [];
    const check = (): void => checkApiFiles(optionsOf(file), (each) => warnings.push(each));
    if (file.error === undefined) t.doesNotThrow(check, title);
    else
      t.throws(
        check,
        { message: new RegExp(`configuration .*/file: .*${file.error.source}`) },
        title,
      );
    t.match(warnings.join('\n'), file.warning ?? /^$/, title);
  }
  t.end();
});

t.test('a file without effect gets a warning', (t) => {
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const plugins = [{ name: 'PodSecurity', configuration: podSecurity() }];
  checkApiFiles(optionsOf({ plugins }), warn);
  checkApiFiles(optionsOf({ plugins: [] }), warn);
  checkApiFiles({ ...optionsOf({ plugins }), disableAdmissionPlugins: ['PodSecurity'] }, warn);
  t.match(warnings.splice(0), [
    /no plugin is configured/,
    /"PodSecurity" has no effect: no plugin of that name is enabled/,
    /no plugin is configured/,
  ]);
  const quota = optionsOf({ plugins: [...plugins, { name: 'ResourceQuota', path: 'other.yaml' }] });
  checkApiFiles({ ...quota, disableAdmissionPlugins: ['ResourceQuota'] }, warn);
  writeFileSync(quota.admissionControlConfigFile, '# Nothing yet.\n');
  checkApiFiles(quota, warn);
  t.match(warnings, [/"ResourceQuota" has no effect/, /no plugin is configured/]);
  t.end();
});

t.test('defaults hold where no label does, and never for what is exempt', async (t) => {
  const other = podSecurity({
    defaults: {
      enforce: 'baseline',
      'enforce-version': 'v1.30',
      warn: 'restricted',
      audit: 'baseline',
    },
    exemptions: { namespaces: ['free'], usernames: ['ops'], runtimeClasses: ['kata'] },
  });
  const options = {
    ...optionsOf({ plugins: [{ name: 'PodSecurity', path: 'other.yaml' }], other }),
    disableAdmissionPlugins: ['ServiceAccount'],
  };
  const events: string[] = [];
  const policy = parseAuditPolicy(
    '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata, verbs: [create]}]}',
  );
  const api = await startTestApi(t, {
    admissionPlugins: (parts) => standardPlugins(parts, options),
    auditLog: { policy, write: (line) => events.push(line) > 0 },
  });
  const label = 'pod-security.kubernetes.io/enforce';
  const create = async (name: string, level?: string): Promise<unknown> => {
    const metadata = { name, labels: level === undefined ? {} : { [label]: level } };
    return (await make(api, '/api/v1/namespaces', { metadata })).headers['warning'];
  };
  const post = (namespace: string, spec: object, headers = {}): ReturnType<typeof api.post> =>
    api.call('POST', `/api/v1/namespaces/${namespace}/pods`, {
      headers,
      body: { ...pod('', {}, spec), metadata: { generateName: 'p' } },
    });
  const onHost = { hostNetwork: true };

  t.match((await post('default', onHost)).json, { code: 403, message: '"baseline:v1.30": host' });
  t.match(events.at(-1), 'audit-violations', 'a rejected Pod is audited too');
  t.match((await post('default', {})).headers['warning'], [/would violate .*restricted:latest/]);
  await create('open', 'privileged');
  t.equal((await post('open', onHost)).status, 201, 'a label overrides the default');
  await create('same', 'baseline');
  t.match((await post('same', {})).headers['warning'], [/restricted/], 'and weakens no warning');

  t.match(await create('free', 'restricted'), [/exempt .* \(enforce=restricted:v1.30\) will be/]);
  await make(api, '/apis/node.k8s.io/v1/runtimeclasses', {
    metadata: { name: 'kata' },
    handler: 'h',
  });
  const asOps = { 'impersonate-user': 'ops', 'impersonate-group': 'system:masters' };
  for (const { status, headers } of [
    await post('free', onHost),
    await post('same', { ...onHost, runtimeClassName: 'kata' }),
    await post('default', onHost, asOps),
  ]) {
    t.same([status, headers['warning']], [201, undefined]);
  }
  t.same(events.join().match(/(?<=io\/exempt":")\w+/g), ['namespace', 'runtimeClass', 'user']);
  const stricter = { metadata: { labels: { [label]: 'restricted' } } };
  const { headers } = await api.patch('/api/v1/namespaces/same', 'merge', stricter);
  t.match(headers['warning'], [/existing pods/, /^299 - "p\w+: /], 'the exempt Pod is not counted');
});

t.test('the plugins of hardened clusters respond as those of kube-apiserver', async (t) => {
  const options = {
    ...optionsOf({ plugins: [] }),
    enableAdmissionPlugins: HARDENING_PLUGINS,
    disableAdmissionPlugins: ['ServiceAccount'],
  };
  t.throws(() => checkApiFiles(options), /EventRateLimit needs its limits/);
  writeFileSync(options.admissionControlConfigFile, HARDENING_FILE);
  const https = confinedHttpsClient();
  t.teardown(() => https.close());
  const api = await startTestApi(t, {
    https,
    admissionPlugins: (parts) => standardPlugins(parts, options),
  });
  const send: Send = async (method, path, body) => {
    const sent =
      method === 'PATCH' ? api.patch(path, 'merge', body) : api.call(method, path, { body });
    return (await sent).json as unknown as JsonObject;
  };
  for await (const [title, actual, expected] of playHardening(send)) t.has(actual, expected, title);
  const volumes = [{ name: 'v', image: { reference: 'i:1' } }];
  t.has(await send('POST', '/api/v1/namespaces/default/pods', pod('v', {}, { volumes })), {
    spec: { volumes: [{ image: { pullPolicy: 'Always' } }] },
  });
});

t.test('each limit counts every Event, in buckets that refill and may be forgotten', async (t) => {
  const configuration = eventLimits(
    { type: 'User', qps: 2, burst: 2, cacheSize: 1 },
    { type: 'Server', qps: 1, burst: 5 },
  );
  const options = optionsOf({
    enabled: 'EventRateLimit',
    plugins: [{ name: 'EventRateLimit', configuration }],
  });
  const api = await startTestApi(t, {
    admissionPlugins: (parts) => standardPlugins(parts, options),
  });
  const outcomesOf = async (users: readonly string[]): Promise<string> => {
    const outcomes = [];
    for (const user of users) {
      const { json } = await api.call('POST', '/api/v1/namespaces/default/events', {
        headers: { 'impersonate-user': user, 'impersonate-group': 'system:masters' },
        body: { metadata: { generateName: 'e' } },
      });
      outcomes.push(json.kind === 'Event' ? 'ok' : /type (\w+)/.exec(json.message)?.[1]);
    }
    return outcomes.join(' ');
  };
  t.equal(await outcomesOf(['a', 'a', 'a', 'b', 'a', 'a']), 'ok ok User ok ok Server');
  api.clock.advance(1_000);
  t.equal(await outcomesOf(['a', 'a']), 'ok Server');
});
