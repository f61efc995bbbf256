/**
 * Prevents privilege escalation (K72). To write a role, a user must hold all its rules, or the verb
 * `escalate` on it. To write a binding, a user must hold what its role grants, or the verb `bind`
 * on the role. Kubernetes checks this in the storage of these objects rather than in a plugin; in
 * both, the check sees the result of mutating admission.
 */
import {
  describeRules,
  EVERYTHING,
  goList,
  heldRules,
  missingRules,
  RBAC_GROUP,
  rulesOf,
  type Authorizer,
  type PolicyRule,
} from '../../auth';
import { textAt, valueAt, withoutFields } from '../../machinery/fields';
import { isJsonObject, sameJson } from '../../machinery/json';
import type { GroupResource, JsonObject, KubernetesObject } from '../../machinery/object';
import { forbidden, notFound } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';

/** The authorizer and the storages that the plugin consults. */
export interface RbacEscalationParts {
  readonly authorizer: Authorizer;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get'>;
}

/** A write with its new object. */
type Write = AdmissionAttributes & { readonly object: KubernetesObject };

/** Rejects roles and bindings that would grant permissions their writer lacks. */
export class RbacEscalation implements AdmissionPlugin {
  readonly name = 'RbacEscalation';
  readonly resources = ['roles', 'rolebindings', 'clusterroles', 'clusterrolebindings'].map(
    (name) => `${name}.${RBAC_GROUP}`,
  );
  readonly #parts: RbacEscalationParts;

  constructor(parts: RbacEscalationParts) {
    this.#parts = parts;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { resource, object, oldObject } = attributes;
    if (resource.group !== RBAC_GROUP || object === undefined) return;
    if (oldObject !== undefined && isForCollector(object, oldObject)) return;
    const isRole = valueAt(object, 'roleRef') === undefined;
    if (isRole) await this.#checkRole({ ...attributes, object });
    else await this.#checkBinding({ ...attributes, object });
  }

  async #checkRole(write: Write): Promise<void> {
    const { resource, operation, object, oldObject } = write;
    // A create is authorized without a name, because its URL has none.
    const name = operation === 'create' ? '' : write.name;
    if (await this.#may('escalate', write, { resource: resource.resource, name })) return;
    await this.#demand(write, rulesOf(object['rules']));
    const isAggregated = [object, oldObject].some((each) =>
      isJsonObject(each?.['aggregationRule']),
    );
    if (isAggregated && (await this.#missing(write, EVERYTHING)).rules.length > 0) {
      const text = 'must have cluster-admin privileges to use the aggregationRule';
      throw forbidden(resource, write.name, text);
    }
  }

  async #checkBinding(write: Write): Promise<void> {
    const { object, namespace } = write;
    const name = textAt(object, 'roleRef', 'name');
    const isLocal = textAt(object, 'roleRef', 'kind') === 'Role';
    const resource = isLocal ? 'roles' : 'clusterroles';
    if (await this.#may('bind', write, { resource, name })) return;
    const storage = this.#parts.storageOf({ group: RBAC_GROUP, resource });
    const path = isLocal ? `${namespace}/${name}` : name;
    // The role may have been created just before.
    const role = await storage.get(path, { kind: 'consistent' });
    // k8s names the resource of the request, with the name of the role.
    const bindings = namespace === '' ? 'clusterrolebindings' : 'rolebindings';
    if (role === undefined) throw notFound({ group: RBAC_GROUP, resource: bindings }, name);
    await this.#demand(write, rulesOf(role.object['rules']));
  }

  async #may(
    verb: 'escalate' | 'bind',
    { user, namespace }: Write,
    role: { readonly resource: string; readonly name: string },
  ): Promise<boolean> {
    const target = {
      kind: 'resource',
      group: RBAC_GROUP,
      version: 'v1',
      subresource: '',
      namespace,
      ...role,
    } as const;
    return (await this.#parts.authorizer.authorize({ user, verb, target })).isAllowed;
  }

  /** Rejects the write, with Kubernetes' message, if its user lacks one of the rules. */
  async #demand(write: Write, wanted: readonly PolicyRule[]): Promise<void> {
    const { rules, problems } = await this.#missing(write, wanted);
    if (rules.length === 0) return;
    const { name, groups } = write.user;
    const more = problems.length === 0 ? '' : `; resolution errors: [${problems.join(', ')}]`;
    throw forbidden(
      write.resource,
      write.name,
      `user ${JSON.stringify(name)} (groups=${goList(groups)}) is attempting to grant RBAC ` +
        `permissions not currently held:\n${describeRules(rules)}${more}`,
    );
  }

  async #missing(
    { user, namespace }: Write,
    wanted: readonly PolicyRule[],
  ): Promise<{ readonly rules: readonly PolicyRule[]; readonly problems: readonly string[] }> {
    const { rules, problems } = await heldRules(this.#parts.authorizer, user, namespace);
    return { rules: missingRules(rules, wanted), problems };
  }
}

/** Whether an update changes only garbage collection fields and managedFields. */
export function isForCollector(object: KubernetesObject, old: KubernetesObject): boolean {
  return sameJson(withoutOwnership(object), withoutOwnership(old));
}

function withoutOwnership({ metadata, ...rest }: KubernetesObject): JsonObject {
  const fields = ['ownerReferences', 'finalizers', 'managedFields', 'resourceVersion'];
  return { ...rest, metadata: withoutFields(metadata, ...fields) };
}
