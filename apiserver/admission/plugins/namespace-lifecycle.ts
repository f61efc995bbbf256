/**
 * Guards namespaces (K42, K74): rejects creates in one that is absent or being deleted, updates in
 * one that is absent, and the deletion of the three system namespaces that clients rely on.
 */
import type { KubernetesObject } from '../../machinery/object';
import { forbidden, forbiddenWithCauses, notFound } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { displayName } from './refusal';

const NAMESPACES = { group: '', resource: 'namespaces' };
const IMMORTAL: ReadonlySet<string> = new Set(['default', 'kube-system', 'kube-public']);
/** Access reviews store nothing, so they work in an absent namespace. */
const ACCESS_REVIEWS: ReadonlySet<string> = new Set(['localsubjectaccessreviews']);

/** What the plugin reads: the namespaces' storage. */
export type NamespaceReader = Pick<Storage, 'get'>;

export class NamespaceLifecycle implements AdmissionPlugin {
  readonly name = 'NamespaceLifecycle';
  readonly #namespaces: NamespaceReader;
  readonly #allowsUpdates: boolean;

  /** With `allowsUpdates`, what a force-finalized namespace left behind can be updated. */
  constructor(namespaces: NamespaceReader, { allowsUpdates = false } = {}) {
    this.#allowsUpdates = allowsUpdates;
    this.#namespaces = namespaces;
  }

  /** Changes nothing, but runs in this phase so that a missing namespace is the first error. */
  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { resource, operation, name, namespace, object } = attributes;
    const isNamespace = resource.group === '' && resource.resource === 'namespaces';
    if (isNamespace) {
      if (operation === 'delete' && attributes.subresource === '' && IMMORTAL.has(name)) {
        throw forbidden(NAMESPACES, name, 'this namespace may not be deleted');
      }
      return object;
    }
    if (namespace === '') return object;
    if (operation === 'update' && !this.#allowsUpdates) {
      // Most updates end here, without parsing the namespace.
      const cached = await this.#namespaces.get(namespace, { kind: 'any' });
      if (cached ?? (await find(this.#namespaces, namespace))) return object;
      throw notFound(NAMESPACES, namespace);
    }
    if (operation !== 'create') return object;
    if (ACCESS_REVIEWS.has(resource.resource)) return object;
    const found = await find(this.#namespaces, namespace);
    if (found === undefined) throw notFound(NAMESPACES, namespace);
    if (found.metadata.deletionTimestamp !== undefined) throw terminating(attributes);
    return object;
  }
}

function terminating(attributes: AdmissionAttributes): Error {
  const { resource, namespace } = attributes;
  const text = `unable to create new content in namespace ${namespace} because it is being terminated`;
  return forbiddenWithCauses(resource, displayName(attributes), text, [
    {
      reason: 'NamespaceTerminating',
      message: `namespace ${namespace} is being terminated`,
      field: 'metadata.namespace',
    },
  ]);
}
