/**
 * The four plugins that users configure through the API. They decide here whether there is anything
 * to do; the code that calls webhooks and evaluates policies loads on first use.
 */
import type { FeatureGates } from '../../features';
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { Reinvocation } from '../reinvocation';
import { ADMISSION_GROUP, readConfigurations, type Configurations } from './configurations';
import type { Dispatchers } from './dispatchers';

/** A broken webhook or policy must not prevent its own repair. */
function isExemptFromWebhooks(
  { resource: { group } }: AdmissionAttributes,
  gates: FeatureGates,
): boolean {
  if (isReviewGroup(group)) return gates.isEnabled('ExcludeAdmissionWebhookVirtualResources');
  return group === ADMISSION_GROUP;
}

function isExemptFromPolicies({ resource: { group, resource } }: AdmissionAttributes): boolean {
  if (group === ADMISSION_GROUP) return !resource.endsWith('webhookconfigurations');
  return isReviewGroup(group);
}

function isReviewGroup(group: string): boolean {
  return group === 'authentication.k8s.io' || group === 'authorization.k8s.io';
}

const PLUGINS = {
  MutatingAdmissionPolicy: {
    resource: 'mutatingadmissionpolicies',
    isExempt: isExemptFromPolicies,
  },
  MutatingAdmissionWebhook: {
    resource: 'mutatingwebhookconfigurations',
    isExempt: isExemptFromWebhooks,
  },
  ValidatingAdmissionPolicy: {
    resource: 'validatingadmissionpolicies',
    isExempt: isExemptFromPolicies,
  },
  ValidatingAdmissionWebhook: {
    resource: 'validatingwebhookconfigurations',
    isExempt: isExemptFromWebhooks,
  },
} as const;

type Name = keyof typeof PLUGINS;

export function dynamicPlugins(parts: AdmissionParts): Record<Name, AdmissionPlugin> {
  let dispatchers: Dispatchers | undefined;
  const load = (): Dispatchers =>
    (dispatchers ??=
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
      (require('./dispatchers') as typeof import('./dispatchers')).createDispatchers(parts));
  const mutating = (name: Name & `Mutating${string}`): AdmissionPlugin => ({
    name,
    mutate: (attributes, reinvocation = new Reinvocation()) =>
      configurationsFor(parts, name, attributes).then((configurations) =>
        configurations?.[PLUGINS[name].resource].length
          ? load()[name](attributes, configurations, reinvocation)
          : attributes.object,
      ),
  });
  const validating = (name: Name & `Validating${string}`): AdmissionPlugin => ({
    name,
    validate: (attributes) =>
      configurationsFor(parts, name, attributes).then((configurations) =>
        configurations?.[PLUGINS[name].resource].length
          ? load()[name](attributes, configurations)
          : undefined,
      ),
  });
  return {
    MutatingAdmissionPolicy: mutating('MutatingAdmissionPolicy'),
    MutatingAdmissionWebhook: mutating('MutatingAdmissionWebhook'),
    ValidatingAdmissionPolicy: validating('ValidatingAdmissionPolicy'),
    ValidatingAdmissionWebhook: validating('ValidatingAdmissionWebhook'),
  };
}

const byRequest = new WeakMap<object, Promise<Configurations>>();

/**
 * The configurations for a write; undefined if it is exempt from the plugin. They are read once per
 * request: on a slow store, the snapshot's lease would expire between any two of its plugins.
 */
function configurationsFor(
  parts: AdmissionParts,
  name: Name,
  attributes: AdmissionAttributes,
): Promise<Configurations | undefined> {
  if (PLUGINS[name].isExempt(attributes, parts.gates) || parts.isEssential?.(attributes) === true)
    return Promise.resolve(undefined);
  const request = attributes.request ?? attributes;
  let current = byRequest.get(request);
  if (current === undefined) {
    current = parts.configurations?.current() ?? readConfigurations(parts.storageOf);
    byRequest.set(request, current);
  }
  return current;
}
