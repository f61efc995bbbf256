/** Authorization checks in admission expressions (k8s: apiserver/pkg/cel/library/authz.go). */
import { dnsLabelProblems, dnsSubdomainProblems } from '../../machinery/name-validation';
import {
  EvaluationError,
  type AccessCheck,
  type AccessDecision,
  type AccessQuery,
  type Library,
} from '../values';

/** The value of `authorizer` for a request about `resource`. */
export function authorizerValue(resource: AccessQuery, decide: AccessCheck['decide']): AccessCheck {
  const requestResource: AccessCheck = { kind: 'ResourceCheck', query: resource, decide };
  return { kind: 'Authorizer', query: {}, decide, requestResource };
}

function setting(field: keyof AccessQuery, kind: AccessCheck['kind'] = 'ResourceCheck') {
  return ({ query, decide }: AccessCheck, value: string): AccessCheck => {
    if ((field === 'path' || field === 'resource') && value.trim() === '') {
      throw new EvaluationError(`${field} must not be empty`);
    }
    return { kind, query: { ...query, [field]: value }, decide };
  };
}

function serviceAccount({ decide }: AccessCheck, namespace: string, name: string): AccessCheck {
  if (dnsSubdomainProblems(name).length > 0) {
    throw new EvaluationError('Invalid service account name');
  }
  if (dnsLabelProblems(namespace).length > 0) {
    throw new EvaluationError('Invalid service account namespace');
  }
  return { kind: 'Authorizer', query: { serviceAccount: { namespace, name } }, decide };
}

const check = ({ query, decide }: AccessCheck, verb: string): AccessDecision => decide(query, verb);

/** The methods that build an authorization check and read its decision. */
export const authorizerFunctions: Library = {
  'Authorizer.serviceAccount(string, string): Authorizer': serviceAccount,
  'Authorizer.path(string): PathCheck': setting('path', 'PathCheck'),
  'Authorizer.group(string): GroupCheck': setting('group', 'GroupCheck'),
  'GroupCheck.resource(string): ResourceCheck': setting('resource'),
  'ResourceCheck.subresource(string): ResourceCheck': setting('subresource'),
  'ResourceCheck.namespace(string): ResourceCheck': setting('namespace'),
  'ResourceCheck.name(string): ResourceCheck': setting('name'),
  'ResourceCheck.fieldSelector(string): ResourceCheck': setting('fieldSelector'),
  'ResourceCheck.labelSelector(string): ResourceCheck': setting('labelSelector'),
  'PathCheck.check(string): Decision': check,
  'ResourceCheck.check(string): Decision': check,
  'Decision.allowed(): bool': ({ isAllowed }: AccessDecision) => isAllowed,
  'Decision.reason(): string': ({ reason }: AccessDecision) => reason,
  'Decision.errored(): bool': ({ error }: AccessDecision) => error !== '',
  'Decision.error(): string': ({ error }: AccessDecision) => error,
};
