/**
 * Adds a namespace's node selector to its new pods, and limits what they may select (K74). The
 * selector is an annotation of the namespace, or else the default of the configuration:
 *
 *   podNodeSelectorPluginConfig:
 *     clusterDefaultNodeSelector: pool=shared
 *     shop: pool=shared,disk=ssd       # all that pods in this namespace may select
 */
import { goQuote } from '../../machinery/go-quote';
import type { ConfigField } from '../../machinery/config-field';
import { invalidField } from '../../machinery/field-error';
import { objectAt } from '../../machinery/fields';
import { labelKeyProblems, labelValueProblems } from '../../machinery/name-validation';
import type { Json, KubernetesObject } from '../../machinery/object';
import { ApiError, forbidden, notFound } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { isNewPod, withSpec } from './pods';

type Selector = ReadonlyMap<string, Json | undefined>;

/** The selectors by namespace, and the default. */
export type NodeSelectors = ReadonlyMap<string, ReadonlyMap<string, string>>;

const ANNOTATION = 'scheduler.alpha.kubernetes.io/node-selector';
const DEFAULT = 'clusterDefaultNodeSelector';

/** Throws a `ConfigError`. */
export function nodeSelectorsOf(document: ConfigField): NodeSelectors {
  const { podNodeSelectorPluginConfig: map } = document.fields('podNodeSelectorPluginConfig');
  return new Map(
    map.names().map((name) => {
      const field = map.field(name);
      const text = field.optionalText();
      const refuse = (why: string): never => field.refuse(invalidField(field.path, text, why));
      return [name, parseSelector(text, refuse)];
    }),
  );
}

function parseSelector(text: string, refuse: (why: string) => never): ReadonlyMap<string, string> {
  const pairs = (text === '' ? [] : text.split(',')).map((term) => {
    const parts = term.split('=');
    if (parts.length !== 2) refuse(`invalid selector: [${parts.join(' ')}]`);
    const [key = '', value = ''] = parts.map((part) => part.trim());
    const [problem] = [...labelKeyProblems(key), ...labelValueProblems(value)];
    if (problem !== undefined) refuse(`invalid selector: ${goQuote(term)}: ${problem}`);
    return [key, value] as const;
  });
  return new Map(pairs);
}

/** The PodNodeSelector plugin. */
export function podNodeSelector(
  namespaces: Pick<Storage, 'get'>,
  configured: NodeSelectors = new Map(),
): AdmissionPlugin {
  /** The pod's selector with that of its namespace. Throws if they do not go together. */
  const merged = async (attributes: AdmissionAttributes): Promise<Selector> => {
    const { resource, name, namespace } = attributes;
    const found = await find(namespaces, namespace);
    if (found === undefined) throw notFound({ group: '', resource: 'namespaces' }, namespace);
    const text = found.metadata.annotations?.[ANNOTATION];
    const refuse = (message: string): never => {
      throw new ApiError({ code: 500, reason: '', message });
    };
    const required = text === undefined ? configured.get(DEFAULT) : parseSelector(text, refuse);
    const own = selectorOf(attributes.object);
    if (required?.entries().some(([key, value]) => (own.get(key) ?? value) !== value) === true) {
      const why = 'pod node label selector conflicts with its namespace node label selector';
      throw forbidden(resource, name, why);
    }
    return new Map<string, Json | undefined>([...(required ?? []), ...own]);
  };
  const checkAllowed = (
    { resource, name, namespace }: AdmissionAttributes,
    own: Selector,
  ): void => {
    const allowed = configured.get(namespace);
    if (allowed === undefined || allowed.size === 0) return;
    if (own.entries().every(([key, value]) => allowed.get(key) === value)) return;
    const why = 'pod node label selector labels conflict with its namespace whitelist';
    throw forbidden(resource, name, why);
  };
  return {
    name: 'PodNodeSelector',
    resources: ['pods'],
    async mutate(attributes) {
      const { object: pod } = attributes;
      if (pod === undefined || !isNewPod(attributes)) return pod;
      const selector = await merged(attributes);
      checkAllowed(attributes, selector);
      if (selector.size === 0) return pod;
      return withSpec(pod, { nodeSelector: Object.fromEntries(selector) });
    },
    async validate(attributes) {
      if (!isNewPod(attributes)) return;
      await merged(attributes);
      checkAllowed(attributes, selectorOf(attributes.object));
    },
  };
}

function selectorOf(pod: KubernetesObject | undefined): Selector {
  return new Map(Object.entries(objectAt(pod, 'spec', 'nodeSelector')));
}
