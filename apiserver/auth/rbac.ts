/**
 * Authorization by stored Roles and bindings (K72): additive, default deny. A change takes effect
 * once the policy's watch has delivered it, as in Kubernetes.
 */
import type {
  AuthorizationAttributes,
  AuthorizationDecision,
  Authorizer,
  HeldRules,
} from './authorizer';
import type { Grant, RbacPolicy } from './rbac-policy';
import { RBAC_GROUP, ruleAllows, type Binding, type Subject } from './rbac-rules';
import type { UserInfo } from './user';

/** Evaluates Roles, ClusterRoles and their bindings. */
export class RbacAuthorizer implements Authorizer {
  readonly #policy: RbacPolicy;
  /** Undefined once the policy is loaded. */
  #whenFilled: Promise<void> | undefined;

  /** Requests wait for `whenFilled`, so that none is denied before the policy is loaded. */
  constructor(policy: RbacPolicy, whenFilled: Promise<void> = Promise.resolve()) {
    this.#policy = policy;
    this.#whenFilled = whenFilled;
  }

  async authorize(attributes: AuthorizationAttributes): Promise<AuthorizationDecision> {
    if (this.#whenFilled !== undefined) await this.#whenFilled;
    this.#whenFilled = undefined;
    const { user, target } = attributes;
    const namespace = target.kind === 'resource' ? target.namespace : '';
    const broken: string[] = [];
    for (const grant of this.#policy.grantsTo(user, namespace)) {
      if (grant.rules === undefined) broken.push(missingRole(grant.binding));
      else if (grant.rules.some((rule) => ruleAllows(rule, attributes))) {
        const reason = `RBAC: allowed by ${describe(grant)}`;
        return { isAllowed: true, reason, authorizer: 'RBAC' };
      }
    }
    return { isAllowed: false, reason: broken.length === 0 ? '' : `RBAC: ${broken.join(', ')}` };
  }

  async rulesFor(user: UserInfo, namespace: string): Promise<HeldRules> {
    await this.#whenFilled;
    const grants = [...this.#policy.grantsTo(user, namespace)];
    return {
      rules: grants.flatMap(({ rules }) => rules ?? []),
      problems: grants
        .filter(({ rules }) => rules === undefined)
        .map(({ binding }) => missingRole(binding)),
    };
  }
}

function describe({ binding, subject }: Grant): string {
  const { name, namespace, roleRef } = binding;
  const kind = namespace === '' ? 'ClusterRoleBinding' : 'RoleBinding';
  const path = namespace === '' ? name : `${name}/${namespace}`;
  const grantee = subject === undefined ? '' : ` to ${describeSubject(subject, binding)}`;
  return `${kind} "${path}" of ${roleRef.kind} "${roleRef.name}"${grantee}`;
}

function describeSubject({ kind, name, namespace }: Subject, binding: Binding): string {
  if (kind !== 'ServiceAccount') return `${kind} "${name}"`;
  return `${kind} "${name}/${namespace === '' ? binding.namespace : namespace}"`;
}

function missingRole({ roleRef }: Binding): string {
  return `${roleRef.kind.toLowerCase()}.${RBAC_GROUP} "${roleRef.name}" not found`;
}
