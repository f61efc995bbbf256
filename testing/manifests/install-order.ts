/** The order in which manifests can be created. */
import type { Manifest } from './manifest';

/** Kinds that other objects need, in order. */
const FIRST_KINDS = [
  'Namespace',
  'CustomResourceDefinition',
  'ServiceAccount',
  'PriorityClass',
  'RuntimeClass',
  'StorageClass',
  'IngressClass',
  'LimitRange',
];

/** Kinds that could block the others: no webhook server is running yet. */
const LAST_KINDS = [
  'ResourceQuota',
  'APIService',
  'MutatingWebhookConfiguration',
  'ValidatingWebhookConfiguration',
];

/** Lower ranks go first. */
export function installRank({ object: { kind = '' } }: Manifest): number {
  const first = FIRST_KINDS.indexOf(kind);
  return first >= 0 ? first : FIRST_KINDS.length + 1 + LAST_KINDS.indexOf(kind);
}
