/** Scenario files for the operator in `site-operator.ts`. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { builtPath } from '../../../base/node/package-info';

const CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'sites.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Site', plural: 'sites' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
};

const SITE = {
  apiVersion: 'example.com/v1',
  kind: 'Site',
  metadata: { name: 'a' },
  spec: { content: 'one' },
};

/** Creates a Site. */
export const CREATE = `
  - apply: site.json
  - wait: site/a
    for: condition=Ready`;

/** Also deletes it and creates it again. */
export const RECREATE = `${CREATE}
  - delete: site/a
  - apply: site.json`;

/** Every kind of step. */
export const LIFE_CYCLE = `${CREATE}
  - patch: site/a
    with: { spec: { content: two } }
  - patch: site/a
    with: { spec: { content: three } }
  - run: test -s "$KUBECONFIG" -a -f site.json
  - delete: site.json
  - apply: site.json`;

/** The developer's own variables, such as NODE_EXTRA_CA_CERTS, can double the time of a start. */
export const env = { PATH: process.env['PATH'] };

/** Writes a scenario with short waits into the test's folder, and returns its path. */
export function writeScenario(t: Test, steps: string, fields: object = {}): string {
  const defaults = {
    manifests: ['crd.json'],
    quiet: '150ms',
    patience: '600ms',
    retryDelay: '600ms',
  };
  const lines = Object.entries({ ...defaults, ...fields }).map(
    ([name, value]) => `${name}: ${JSON.stringify(value)}\n`,
  );
  const scenario = `${lines.join('')}steps:${steps}\n`;
  const folder = t.testdir({
    'crd.json': JSON.stringify(CRD),
    'site.json': JSON.stringify(SITE),
    'scenario.yaml': scenario,
  });
  return join(folder, 'scenario.yaml');
}

/** The command of the operator, with a bug or without. */
export function siteOperator(bug?: string): string[] {
  const script = builtPath('testing/explore/test-support/site-operator.ts');
  return [process.execPath, script, ...(bug === undefined ? [] : [bug])];
}

/** For each bug of the operator: the plan that finds it, and what the report must say. */
export const PLANTED_BUGS = [
  { bug: 'kill', plan: 'kill-cc508f', steps: CREATE, result: /Secret .* of Site a is missing/ },
  {
    bug: 'timeout',
    plan: 'timeout-7a1dd8',
    steps: CREATE,
    result: /a-token-\* .* instead of once/,
  },
  { bug: 'stale', plan: 'stale-14140c', steps: CREATE, result: /a-token-\* .* instead of once/ },
  { bug: 'error', plan: 'error-16c850', steps: CREATE, result: /Step 2 .* never completes/ },
  {
    bug: 'conflict',
    plan: 'conflict-cf1a12',
    steps: CREATE,
    result: /Ready\]: nothing instead of True/,
  },
  { bug: 'down', plan: 'down-fc0b9e', steps: RECREATE, result: /ConfigMap default\/a exists, but/ },
  {
    bug: 'relist',
    plan: 'relist-43a598',
    steps: RECREATE,
    result: /ConfigMap default\/a exists, but/,
  },
  {
    bug: 'recreate',
    plan: 'recreate-70edcd',
    steps: RECREATE,
    result: /"<uid of deleted Site a>"/,
  },
];
