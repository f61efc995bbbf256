/**
 * Keeps objects out of the events of the level Metadata, whose readers may not read Secrets (K96).
 * Validation, patches, conversion, webhooks and policies all quote objects in their texts, in any
 * form. So only text that is known to come from elsewhere is logged.
 */
import { utf8 } from '../../base/encoding/bytes';
import { objectsAt } from '../machinery/fields';
import { parseJson, stringifyJson } from '../machinery/json';
import type { Status } from '../machinery/status';

/** The parts of an event that can hold free text. */
interface Outcome {
  readonly responseStatus: Partial<Status> | undefined;
  readonly annotations: Readonly<Record<string, string>>;
}

const OMITTED = 'omitted at the level Metadata';

/** Kubernetes' reasons. A webhook may put any text into that field. */
const REASONS = new Set(
  `Unauthorized Forbidden NotFound AlreadyExists Conflict Gone Invalid ServerTimeout Timeout
  StorageReadError TooManyRequests BadRequest MethodNotAllowed NotAcceptable RequestEntityTooLarge
  UnsupportedMediaType InternalError Expired ServiceUnavailable`.split(/\s+/),
);

/** The annotations whose values say nothing of an object's content. */
const PLAIN_KEYS = [
  /^authorization\.k8s\.io\/(decision|reason)$/,
  /^authentication\.kubernetes\.io\/issued-credential-id$/,
  /^(audit\.k8s\.io\/truncated|k8s\.io\/deprecated)$/,
  /^pod-security\.kubernetes\.io\/(enforce-policy|exempt)$/,
  /^(mutation|failed-open\.(mutation|validating))\.webhook\.admission\.k8s\.io\//,
  /^keelson\.dev\/(stored|managed)-in-(removed|unfit)-version$/,
];

/** A request's outcome, without any text that may quote an object. */
export function withoutQuotes({ responseStatus: status, annotations }: Outcome): Outcome {
  // No object is read before a request is authorized.
  const isAuthorized = annotations['authorization.k8s.io/decision'] === 'allow';
  const entries = Object.entries(annotations)
    .filter(([key]) => !key.startsWith('patch.webhook.admission.k8s.io/'))
    .map(([key, value]) => [key, plainValue(key, value)] as const);
  return {
    responseStatus: isAuthorized && status?.status === 'Failure' ? plainFailure(status) : status,
    annotations: Object.fromEntries(entries),
  };
}

function plainFailure({ code = 500, reason = '' }: Partial<Status>): Partial<Status> {
  return { status: 'Failure', code, ...(REASONS.has(reason) && { reason }) };
}

/** Any other annotation keeps its key, which shows that its webhook or policy had a remark. */
function plainValue(key: string, value: string): string {
  if (PLAIN_KEYS.some((pattern) => pattern.test(key))) return value;
  if (key === 'pod-security.kubernetes.io/audit-violations') {
    return /^would violate PodSecurity "[\w:.]+"/.exec(value)?.[0] ?? OMITTED;
  }
  if (key !== 'validation.policy.admission.k8s.io/validation_failure') return OMITTED;
  const parsed = parseJson(utf8(value));
  if (parsed.kind === 'invalid') return OMITTED;
  return stringifyJson(objectsAt(parsed.value).map((each) => ({ ...each, message: OMITTED })));
}
