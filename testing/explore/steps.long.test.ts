/** The steps of a scenario, against a server. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { findKubectl } from '../../cluster-test/launch/kubectl';
import { explore } from './explore';
import { CREATE, env, siteOperator, writeScenario } from './test-support/scenarios';

t.jobs = 3;

const KEELSON = `"${process.execPath}" "${builtPath('bin/keelson.ts')}"`;
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'p' },
  spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'web' }] },
};

t.test('steps add Pod rules, patch a status, and reach their server with keelson', async (t) => {
  const steps = `${CREATE}
  - podRule: { action: crash, exitCode: 7, match: { image: web } }
  - apply: ${JSON.stringify(POD)}
  - wait: pod/p
    for: { status: { containerStatuses: [{ state: { terminated: { exitCode: 7 } } }] } }
  - run: |
      ${KEELSON} pod-rule list | grep exitCode=7
      ! ${KEELSON} down 2>&1 | grep -F .keelson
  - podRule: clear
  - run: |
      ${KEELSON} pod-rule list | grep 'No rules'
  - patch: site/a
    with: { metadata: { labels: { a: b } }, status: { note: x } }
  - patch: site/a
    subresource: status
    with: { status: { other: z } }
  - wait: site/a
    for: { metadata: { labels: { a: b } }, status: { note: x, other: z } }`;
  const ready = `${KEELSON} pod-rule list`;
  const scenario = writeScenario(t, steps, { workloads: true, timeout: '30s', ready });
  // A development cluster in the same folder.
  mkdirSync(join(dirname(scenario), '.keelson'));
  writeFileSync(join(dirname(scenario), '.keelson/kubeconfig'), '');
  const report = await explore({
    scenario,
    command: siteOperator(),
    env,
    plans: ['down'],
    budgetMs: 1,
  });
  t.same(report.baseline.varying, ['Secret.data.token']);
  t.match(report.plans.map(({ trigger }) => trigger).join(), 'down during step 3 (podRule crash)');
});

t.test("a run's server has the scenario's Kubernetes version and gates", async (t) => {
  const steps = `
  - run: |
      ${findKubectl()} get --raw /version | grep -o 'v1[.0-9]*'
      ${findKubectl()} get --raw /api/v1 | grep -o pods/resize
      false`;
  const featureGates = { InPlacePodVerticalScaling: true };
  const scenario = writeScenario(t, steps, { kubernetesVersion: '1.32', featureGates });
  const printed = /\| v1\.32\.0\n +\| pods\/resize/;
  await t.rejects(explore({ scenario, command: siteOperator(), env }), printed);
});

t.test("a step's own timeout ends it, and its name stands for it", async (t) => {
  const steps = '\n  - { name: The site appears, wait: site/b, timeout: 1s }';
  await t.rejects(
    explore({ scenario: writeScenario(t, steps), command: siteOperator(), env }),
    /Step 1 \(The site appears\) does not complete within 1 s/,
  );
});

t.test('an ignored kind that no clean run installs is an error', async (t) => {
  const scenario = writeScenario(t, CREATE, { ignore: ['Stie'] });
  await t.rejects(
    explore({ scenario, command: siteOperator(), env }),
    /scenario.yaml:5: ignore: there is no kind Stie/,
  );
});

t.test('a webhook that is not connected points to the scenario, not to a flag', async (t) => {
  const webhook = {
    name: 'a.example.com',
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: { service: { namespace: 'system', name: 'hooks' } },
    rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE'], resources: ['sites'] }],
  };
  const hooks = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'a' },
    webhooks: [webhook],
  };
  const scenario = writeScenario(t, CREATE, { manifests: ['crd.json', hooks] });
  await t.rejects(
    explore({ scenario, command: siteOperator(), env }),
    /"hooks" not found \(500\)\n +To connect the webhooks/,
  );
});
