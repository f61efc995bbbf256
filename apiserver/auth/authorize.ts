/** The authorization stage (K66, K72): `system:masters` first, then the configured authorizers. */
import { escapeForbiddenText } from '../machinery/status';
import type {
  AuthorizationAttributes,
  AuthorizationDecision,
  Authorizer,
  HeldRules,
  PolicyRule,
} from './authorizer';
import { WELL_KNOWN, type UserInfo } from './user';

/** The rules that together allow everything. */
export const EVERYTHING: readonly PolicyRule[] = [
  { verbs: ['*'], apiGroups: ['*'], resources: ['*'], resourceNames: [], nonResourceURLs: [] },
  { verbs: ['*'], apiGroups: [], resources: [], resourceNames: [], nonResourceURLs: ['*'] },
];

/**
 * Allows everything for `system:masters`, and has no opinion on other users. It lists no rules,
 * because the `cluster-admin` binding already grants the same (K73).
 */
export const mastersAuthorizer: Authorizer = {
  authorize({ user }) {
    const isAllowed = user.groups.includes(WELL_KNOWN.mastersGroup);
    return Promise.resolve({ isAllowed, reason: '' });
  },
  rulesFor: () => Promise.resolve({ rules: [], problems: [] }),
};

/** Allows every request. Used when RBAC is disabled. */
export const allowAllAuthorizer: Authorizer = {
  authorize: () =>
    Promise.resolve({
      isAllowed: true,
      reason: 'RBAC is disabled',
      authorizer: 'AlwaysAllow',
    }),
  rulesFor: () => Promise.resolve({ rules: EVERYTHING, problems: [] }),
};

/** Tries each authorizer in order. One must allow a request before any denies it or fails. */
export function unionAuthorizer(...authorizers: readonly Authorizer[]): Authorizer {
  return {
    async authorize(attributes, signal): Promise<AuthorizationDecision> {
      const reasons: string[] = [];
      for (const authorizer of authorizers) {
        const decision = await authorizer.authorize(attributes, signal);
        const { isAllowed, isDenied = false, failure } = decision;
        if (isAllowed || isDenied || failure !== undefined) return decision;
        if (decision.reason !== '') reasons.push(decision.reason);
      }
      return { isAllowed: false, reason: reasons.join(', ') };
    },
    async rulesFor(user, namespace): Promise<HeldRules> {
      const held = await Promise.all(
        authorizers.map((authorizer) => heldRules(authorizer, user, namespace)),
      );
      return {
        rules: held.flatMap(({ rules }) => rules),
        problems: held.flatMap(({ problems }) => problems),
      };
    },
  };
}

/** A user's rules, or a problem if the authorizer cannot list them. */
export async function heldRules(
  authorizer: Authorizer,
  user: UserInfo,
  namespace: string,
): Promise<HeldRules> {
  const held = await authorizer.rulesFor?.(user, namespace);
  return held ?? { rules: [], problems: ['the authorizer cannot list the rules of a user'] };
}

/**
 * The message of a denial, which follows `… is forbidden: ` (K39). The authorizer's reason is
 * appended if there is one.
 */
export function refusalText(attributes: AuthorizationAttributes, reason: string): string {
  const { user, verb, target } = attributes;
  const tail = reason === '' ? '' : `: ${reason}`;
  if (target.kind === 'nonResource') {
    return escapeForbiddenText(`User "${user.name}" cannot ${verb} path "${target.path}"`) + tail;
  }
  const resource =
    target.subresource === '' ? target.resource : `${target.resource}/${target.subresource}`;
  const where =
    target.namespace === '' ? 'at the cluster scope' : `in the namespace "${target.namespace}"`;
  const text =
    `User "${user.name}" cannot ${verb} resource "${resource}" ` +
    `in API group "${target.group}" ${where}`;
  return escapeForbiddenText(text) + tail;
}
