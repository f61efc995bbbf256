/** Request bodies that several tests send. */
import type { TestBody } from './test-api';

/** A ConfigMap with one key. */
export const configMap = (
  name: string,
  more: { metadata?: TestBody; data?: TestBody } = {},
): TestBody => ({
  kind: 'ConfigMap',
  apiVersion: 'v1',
  metadata: { name, ...more.metadata },
  data: more.data ?? { a: 'b' },
});

/** A Deployment with one replica. */
export const deployment = (name: string): TestBody => ({
  kind: 'Deployment',
  apiVersion: 'apps/v1',
  metadata: { name },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: { containers: [{ name: 'c', image: 'i' }] },
    },
  },
});
