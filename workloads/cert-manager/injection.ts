/** Copies a CA into the `caBundle` fields of objects that ask for it with an annotation. */
import { kindOf, SECRETS, type Kind } from '../../apiserver/controllers';
import { objectAt, objectsAt, textAt } from '../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { CERTIFICATES } from './definitions';
import type { Step } from './step';

const FROM_CERTIFICATE = 'cert-manager.io/inject-ca-from';
const FROM_SECRET = 'cert-manager.io/inject-ca-from-secret';
const ALLOWS_INJECTION = 'cert-manager.io/allow-direct-injection';
const ADMISSION = 'admissionregistration.k8s.io/v1';

export const CRDS = kindOf(
  'apiextensions.k8s.io/v1',
  'CustomResourceDefinition',
  'customresourcedefinitions',
);
const API_SERVICES = kindOf('apiregistration.k8s.io/v1', 'APIService', 'apiservices');

/** The kinds that have a `caBundle`. */
export const INJECTED_KINDS: readonly Kind[] = [
  kindOf(ADMISSION, 'MutatingWebhookConfiguration', 'mutatingwebhookconfigurations'),
  kindOf(ADMISSION, 'ValidatingWebhookConfiguration', 'validatingwebhookconfigurations'),
  CRDS,
  API_SERVICES,
];

export function wantsCa({ metadata: { annotations = {} } }: KubernetesObject): boolean {
  return FROM_CERTIFICATE in annotations || FROM_SECRET in annotations;
}

/** Does nothing until the source has a CA. */
export async function injectCa(step: Step, object: KubernetesObject, kind: Kind): Promise<void> {
  const value = textAt(await sourceOf(step, object), 'data', 'ca.crt');
  const changes = bundleHolders(object, kind)
    .filter(({ caBundle }) => caBundle !== value)
    .map(({ path }) => ({ op: 'add', path: `${path}/caBundle`, value }));
  if (value === '' || changes.length === 0) return;
  const { resourceVersion } = object.metadata;
  const precondition = { op: 'add', path: '/metadata/resourceVersion', value: resourceVersion };
  await step.client.patch(kind, object, [precondition, ...changes], { type: 'json' });
}

async function sourceOf(
  step: Step,
  { metadata: { annotations = {} } }: KubernetesObject,
): Promise<KubernetesObject | undefined> {
  const source = annotations[FROM_CERTIFICATE] ?? annotations[FROM_SECRET] ?? '';
  const [, namespace, name = ''] = /^([^/]+)\/(.*)$/.exec(source) ?? [];
  if (namespace === undefined) return undefined;
  if (FROM_CERTIFICATE in annotations) {
    const certificate = await step.read(CERTIFICATES, namespace, name);
    return step.read(SECRETS, namespace, textAt(certificate, 'spec', 'secretName'));
  }
  const secret = await step.read(SECRETS, namespace, name);
  return secret?.metadata.annotations?.[ALLOWS_INJECTION] === 'true' ? secret : undefined;
}

/** The parts of an object that take a `caBundle`: each one's JSON pointer and current bundle. */
function bundleHolders(object: KubernetesObject, kind: Kind): { path: string; caBundle: string }[] {
  const at = (...path: string[]): { path: string; caBundle: string }[] =>
    Object.keys(objectAt(object, ...path)).length === 0
      ? []
      : [{ path: `/${path.join('/')}`, caBundle: textAt(object, ...path, 'caBundle') }];
  if (kind === CRDS) return at('spec', 'conversion', 'webhook', 'clientConfig');
  if (kind === API_SERVICES) return at('spec');
  return objectsAt(object, 'webhooks').map((webhook, index) => ({
    path: `/webhooks/${index}/clientConfig`,
    caBundle: textAt(webhook, 'clientConfig', 'caBundle'),
  }));
}
