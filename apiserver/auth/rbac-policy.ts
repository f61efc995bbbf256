/**
 * An index of roles and bindings (K72): bindings by namespace and subject, and rules by role,
 * parsed once per change. Authorizing a request takes a few lookups, however many bindings exist.
 */
import type { KubernetesObject } from '../machinery/object';
import type { PolicyRule } from './authorizer';
import { bindingOf, rulesOf, type Binding, type Subject } from './rbac-rules';
import { serviceAccountUser } from './service-account-name';
import type { UserInfo } from './user';

/** A binding that applies to a user, with the rules that it grants. */
export interface Grant {
  readonly binding: Binding;
  /** The first subject that is the user or a group of theirs. */
  readonly subject: Subject | undefined;
  /** Undefined if the role does not exist. */
  readonly rules: readonly PolicyRule[] | undefined;
}

/** The objects of RBAC, kept by path: `name`, or `namespace/name`. */
export class RbacPolicy {
  readonly #roles = new Map<string, readonly PolicyRule[]>();
  readonly #bindings = new Map<string, Binding>();
  /** The bindings of a subject, each with the first of its entries that names the subject. */
  readonly #bySubject = new Map<string, Map<Binding, Subject>>();

  /** Stores a Role or ClusterRole, or removes it if undefined. */
  setRole(path: string, role: KubernetesObject | undefined): void {
    if (role === undefined) this.#roles.delete(path);
    else this.#roles.set(path, rulesOf(role['rules']));
  }

  /** Stores a RoleBinding or ClusterRoleBinding, or removes it if undefined. */
  setBinding(path: string, object: KubernetesObject | undefined): void {
    const old = this.#bindings.get(path);
    if (old !== undefined) {
      for (const key of subjectsOf(old).keys()) {
        const bindings = this.#bySubject.get(key);
        bindings?.delete(old);
        if (bindings?.size === 0) this.#bySubject.delete(key);
      }
      this.#bindings.delete(path);
    }
    if (object === undefined) return;
    const binding = bindingOf(object);
    this.#bindings.set(path, binding);
    for (const [key, subject] of subjectsOf(binding)) {
      this.#bySubject.getOrInsertComputed(key, () => new Map()).set(binding, subject);
    }
  }

  /** A user's grants: from ClusterRoleBindings, then from the namespace's RoleBindings. */
  *grantsTo(user: UserInfo, namespace: string): Generator<Grant> {
    const seen = new Set<Binding>();
    for (const place of namespace === '' ? [''] : ['', namespace]) {
      for (const who of [userKey(user.name), ...user.groups.map(groupKey)]) {
        for (const [binding, subject] of this.#bySubject.get(`${place}/${who}`) ?? []) {
          if (seen.has(binding)) continue;
          seen.add(binding);
          yield { binding, subject, rules: this.#rulesOf(binding) };
        }
      }
    }
  }

  #rulesOf({ namespace, roleRef }: Binding): readonly PolicyRule[] | undefined {
    if (roleRef.kind === 'ClusterRole') return this.#roles.get(roleRef.name);
    const isLocal = roleRef.kind === 'Role' && namespace !== '';
    return isLocal ? this.#roles.get(`${namespace}/${roleRef.name}`) : undefined;
  }
}

/** The subjects of a binding, by their index keys. */
function subjectsOf(binding: Binding): ReadonlyMap<string, Subject> {
  const subjects = new Map<string, Subject>();
  for (const subject of binding.subjects) {
    const key = subjectKey(subject, binding);
    if (key === undefined) continue;
    const indexKey = `${binding.namespace}/${key}`;
    if (!subjects.has(indexKey)) subjects.set(indexKey, subject);
  }
  return subjects;
}

/** A service account is keyed by its user name. Its namespace defaults to the binding's. */
function subjectKey({ kind, name, namespace }: Subject, binding: Binding): string | undefined {
  switch (kind) {
    case 'User':
      return userKey(name);
    case 'Group':
      return groupKey(name);
    case 'ServiceAccount': {
      const place = namespace === '' ? binding.namespace : namespace;
      return place === '' ? undefined : userKey(serviceAccountUser({ namespace: place, name }));
    }
    default:
      return undefined;
  }
}

function userKey(name: string): string {
  return `User/${name}`;
}

function groupKey(name: string): string {
  return `Group/${name}`;
}
