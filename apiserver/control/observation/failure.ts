/** Explains why a request failed, without revealing the values of Secrets. */
import { carriesCredentials, type RequestContext } from '../../http';
import type { ApiError } from '../../machinery/status';
import type { Failure, FailureClass } from '../inspection/contract';

/** The causes that the request log distinguishes. */
export const FAILURE_CLASSES: readonly FailureClass[] = [
  'injected',
  'authentication',
  'rbac',
  'webhook',
  'admission',
  'validation',
  'other',
];

/** The reason logged for a request whose connection a fault reset. */
export const CONNECTION_RESET = 'ConnectionReset';

// These phrases are part of the wire contract: clients match on them too.
const WEBHOOK = /(admission|failed calling) webhook "[\w.-]*"|conversion webhook for/;
const POLICY = /(ValidatingAdmissionPolicy|is forbidden: policy) '[\w.-]*'/;
const RBAC = /forbidden: User "[^"]*" cannot |is attempting to grant RBAC permissions/;

/** Undefined for a successful request. */
export function failureOf({ info, record }: RequestContext, status: number): Failure | undefined {
  if (status < 400) return undefined;
  const { error } = record;
  const { reason = '', message = '' } = error ?? {};
  if (record.isFailureInjected) return { failure: 'injected', reason, message };
  if (record.annotations['authorization.k8s.io/decision'] === 'forbid') {
    return { failure: 'rbac', reason, message };
  }
  const failure = classify(status, message);
  const isSensitive = carriesCredentials(info);
  const namesOnly =
    failure === 'authentication' || (failure === 'other' && [404, 409, 410].includes(status));
  if (!isSensitive || namesOnly || error === undefined) return { failure, reason, message };
  return { failure, reason, message: withoutValues(error, failure) };
}

function classify(status: number, message: string): FailureClass {
  if (WEBHOOK.test(message)) return 'webhook';
  if (POLICY.test(message)) return 'admission';
  if (status === 401) return 'authentication';
  if (status === 403) return RBAC.test(message) ? 'rbac' : 'admission';
  return [400, 413, 415, 422].includes(status) ? 'validation' : 'other';
}

function withoutValues({ message, status }: ApiError, failure: FailureClass): string {
  const causes = failure === 'validation' ? (status.details?.causes ?? []) : [];
  const fields = causes.map(({ field = '', reason = '' }) => `${field}: ${reason}`).join(', ');
  const source = (WEBHOOK.exec(message) ?? POLICY.exec(message))?.[0] ?? fields;
  return `${source} (message withheld: it may quote secret data)`.trim();
}
