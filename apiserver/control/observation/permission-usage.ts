/**
 * The distinct permissions that each user needed. It observes the authorizer, and so includes what
 * no URL shows: `create` for an apply, `impersonate`, and the checks of admission plugins.
 */
import { heldRules, type AuthorizationAttributes, type Authorizer } from '../../auth';
import { isControlPath } from '../../http';
import { badRequest } from '../../machinery/status';
import { VERBS } from '../match';

/** A verb on a resource or on a URL. Fields that do not apply are empty. */
export interface Permission {
  readonly verb: string;
  readonly group: string;
  /** With its subresource: `pods/status`. */
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly url: string;
}

/** Which of a user's permissions to report. */
export interface UsageQuery {
  readonly user: string;
  readonly includeDenied: boolean;
  readonly acrossResets: boolean;
}

interface Use {
  readonly user: string;
  readonly isAllowed: boolean;
  readonly permission: Permission;
  /** The last generation in which the permission was used. */
  generation: number;
}

const LOOPBACK_USER = 'system:apiserver';

/** Room for about 30,000 distinct uses. */
const KEY_LENGTH_TOTAL_MAX = 2 * 1024 * 1024;

/** Records authorization decisions. */
export class PermissionUsage {
  readonly #uses = new Map<string, Use>();
  #generation = 0;
  #keyLengthTotal = 0;
  /** The last generation of which a use was lost. */
  #incompleteGeneration = -1;

  /** Wraps an authorizer. Admission probes for optional permissions, so its denials are ignored. */
  observe(authorizer: Authorizer, caller: 'request' | 'admission'): Authorizer {
    return {
      rulesFor: (user, namespace) => heldRules(authorizer, user, namespace),
      authorize: async (attributes, signal) => {
        const decision = await authorizer.authorize(attributes, signal);
        if (decision.isAllowed || caller === 'request') this.#add(attributes, decision.isAllowed);
        return decision;
      },
    };
  }

  /** Starts a new generation. Earlier ones are kept while they leave it enough room. */
  reset(): void {
    if (this.#keyLengthTotal > KEY_LENGTH_TOTAL_MAX / 2) {
      this.#uses.clear();
      this.#keyLengthTotal = 0;
      this.#incompleteGeneration = this.#generation;
    }
    this.#generation += 1;
  }

  /** Throws a 400 instead of returning an incomplete result, or one for a mistyped user. */
  permissionsOf({ user, includeDenied, acrossResets }: UsageQuery): readonly Permission[] {
    const since = acrossResets ? 0 : this.#generation;
    if (this.#incompleteGeneration >= since) {
      throw badRequest(
        'too many distinct permissions were used to record all: use fewer namespaces',
      );
    }
    const uses = [...this.#uses.values()].filter((use) => use.generation >= since);
    const users = [...new Set(uses.map((use) => use.user))];
    if (!users.includes(user)) {
      throw badRequest(`user "${user}" has made no requests (seen: ${users.join(', ') || 'none'})`);
    }
    return uses
      .filter((use) => use.user === user && (use.isAllowed || includeDenied))
      .map((use) => use.permission);
  }

  #add(attributes: AuthorizationAttributes, isAllowed: boolean): void {
    const user = attributes.user.name;
    const permission = permissionOf(attributes);
    const { verb, group, resource, namespace, name, url } = permission;
    if (user === LOOPBACK_USER || isControlPath(url)) return;
    const key = [user, isAllowed, verb, group, resource, namespace, name, url].join('\0');
    const generation = this.#generation;
    const known = this.#uses.get(key);
    if (known !== undefined) {
      known.generation = generation;
    } else if (this.#keyLengthTotal + key.length > KEY_LENGTH_TOTAL_MAX) {
      this.#incompleteGeneration = generation;
    } else {
      this.#keyLengthTotal += key.length;
      // A copy, because substrings would keep the request's URL alive.
      this.#uses.set(key, structuredClone({ user, isAllowed, permission, generation }));
    }
  }
}

function permissionOf({ verb, target }: AuthorizationAttributes): Permission {
  if (target.kind === 'nonResource') {
    return { verb, group: '', resource: '', namespace: '', name: '', url: target.path };
  }
  const { group, resource, subresource } = target;
  return {
    verb,
    group,
    resource: subresource === '' ? resource : `${resource}/${subresource}`,
    // A Namespace counts as inside itself, but a Role there exists only while it does.
    namespace: group === '' && resource === 'namespaces' ? '' : target.namespace,
    // Object names vary between runs. For `impersonate`, `bind` or `sign`, the name is the point.
    name: VERBS.some((each) => each === verb) ? '' : target.name,
    url: '',
  };
}
