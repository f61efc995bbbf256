/**
 * Connects CEL's `authorizer` to the server's. Evaluation is synchronous and authorization is not,
 * so a check whose result is not known yet interrupts the expression, which then starts again. The
 * cost of a check bounds how often that happens.
 */
import {
  serviceAccountGroups,
  serviceAccountUser,
  type AuthorizationAttributes,
  type UserInfo,
} from '../../auth';
import { authorizerValue, type AccessDecision, type AccessQuery, type CelValue } from '../../cel';
import type { AdmissionRequest } from './request';

class DecisionPending extends Error {
  override readonly name = 'DecisionPending';
  readonly decided: Promise<unknown>;

  constructor(decided: Promise<unknown>) {
    super('an authorization check is pending');
    this.decided = decided;
  }
}

/** Runs `evaluate`, again after each authorization check that it has to wait for. */
export async function withAccessChecks<Result>(evaluate: () => Result): Promise<Result> {
  for (;;) {
    try {
      return evaluate();
    } catch (error) {
      if (!(error instanceof DecisionPending)) throw error;
      await error.decided;
    }
  }
}

/** The value of `authorizer`, for use inside {@link withAccessChecks}. */
export function authorizerFor(request: AdmissionRequest): CelValue {
  const { resource, subresource, name } = request.attributes;
  const decisions = new Map<string, AccessDecision>();
  const own = { ...resource, subresource, namespace: request.namespace, name };
  return authorizerValue(own, (query, verb) => {
    const key = JSON.stringify([query, verb]);
    const known = decisions.get(key);
    if (known !== undefined) return known;
    throw new DecisionPending(
      decide(request, query, verb).then((made) => decisions.set(key, made)),
    );
  });
}

async function decide(
  { parts, attributes }: AdmissionRequest,
  query: AccessQuery,
  verb: string,
): Promise<AccessDecision> {
  const user = userOf(query) ?? attributes.user;
  const selectors = {
    fieldSelector: { rawSelector: query.fieldSelector },
    labelSelector: { rawSelector: query.labelSelector },
  };
  try {
    const asked = { user, verb, target: targetOf(query), selectors };
    const { isAllowed, reason, failure = '' } = await parts.authorizer.authorize(asked);
    return { kind: 'Decision', isAllowed, reason, error: failure };
  } catch (error) {
    return { kind: 'Decision', isAllowed: false, reason: '', error: String(error) };
  }
}

function userOf({ serviceAccount }: AccessQuery): UserInfo | undefined {
  if (serviceAccount === undefined) return undefined;
  const groups = serviceAccountGroups(serviceAccount.namespace);
  return { name: serviceAccountUser(serviceAccount), uid: '', groups, extra: {} };
}

function targetOf(query: AccessQuery): AuthorizationAttributes['target'] {
  const { path, group = '', resource = '', subresource = '', namespace = '', name = '' } = query;
  if (path !== undefined) return { kind: 'nonResource', path };
  return { kind: 'resource', group, version: '*', resource, subresource, namespace, name };
}
