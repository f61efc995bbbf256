/**
 * The four plugins that users configure through the API. They decide here whether there is anything
 * to do; the code that calls webhooks and evaluates policies loads on first use.
 */
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { Reinvocation } from '../reinvocation';
import { ADMISSION_GROUP, readConfigurations, type Configurations } from './configurations';
import type { Dispatchers } from './dispatchers';

/** A broken webhook or policy must not prevent its own repair. */
function isExemptFromWebhooks({ resource }: AdmissionAttributes): boolean {
  return resource.group === ADMISSION_GROUP;
}

function isExemptFromPolicies({ resource: { group, resource } }: AdmissionAttributes): boolean {
  if (group === ADMISSION_GROUP) return !resource.endsWith('webhookconfigurations');
  return group === 'authentication.k8s.io' || group === 'authorization.k8s.io';
}

const PLUGINS = {
  MutatingAdmissionPolicy: ['mutatingadmissionpolicies', isExemptFromPolicies],
  MutatingAdmissionWebhook: ['mutatingwebhookconfigurations', isExemptFromWebhooks],
  ValidatingAdmissionPolicy: ['validatingadmissionpolicies', isExemptFromPolicies],
  ValidatingAdmissionWebhook: ['validatingwebhookconfigurations', isExemptFromWebhooks],
} as const;

type Name = keyof typeof PLUGINS;

/** Returns the webhook and policy plugins by name. */
export function dynamicPlugins(parts: AdmissionParts): Record<Name, AdmissionPlugin> {
  let dispatchers: Dispatchers | undefined;
  const load = (): Dispatchers =>
    (dispatchers ??=
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
      (require('./dispatchers') as typeof import('./dispatchers')).createDispatchers(parts));
  const mutating = (name: Name & `Mutating${string}`): AdmissionPlugin => ({
    name,
    async mutate(attributes, reinvocation = new Reinvocation()) {
      const configurations = await configurationsFor(parts, name, attributes);
      if (configurations === undefined) return attributes.object;
      return load()[name](attributes, configurations, reinvocation);
    },
  });
  const validating = (name: Name & `Validating${string}`): AdmissionPlugin => ({
    name,
    async validate(attributes) {
      const configurations = await configurationsFor(parts, name, attributes);
      if (configurations !== undefined) await load()[name](attributes, configurations);
    },
  });
  return {
    MutatingAdmissionPolicy: mutating('MutatingAdmissionPolicy'),
    MutatingAdmissionWebhook: mutating('MutatingAdmissionWebhook'),
    ValidatingAdmissionPolicy: validating('ValidatingAdmissionPolicy'),
    ValidatingAdmissionWebhook: validating('ValidatingAdmissionWebhook'),
  };
}

/** Undefined if the plugin has nothing to do. */
async function configurationsFor(
  parts: AdmissionParts,
  name: Name,
  attributes: AdmissionAttributes,
): Promise<Configurations | undefined> {
  const [resource, isExempt] = PLUGINS[name];
  if (isExempt(attributes) || parts.isEssential?.(attributes) === true) return undefined;
  const current = await configurationsOf(parts, attributes.request ?? attributes);
  return current[resource].length === 0 ? undefined : current;
}

const byRequest = new WeakMap<object, Promise<Configurations>>();

/** A request asks once. On a slow store, a lease would expire between any two of its plugins. */
function configurationsOf(
  { configurations, storageOf }: AdmissionParts,
  request: object,
): Promise<Configurations> {
  const current =
    byRequest.get(request) ?? configurations?.current() ?? readConfigurations(storageOf);
  byRequest.set(request, current);
  return current;
}
