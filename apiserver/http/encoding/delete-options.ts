/** DeleteOptions, from the body or else from the query (K47). */
import { invalidField, unsupportedField, type FieldError } from '../../machinery/field-error';
import { isJsonObject } from '../../machinery/json';
import { booleanParameter, integerParameter } from '../../machinery/list-options';
import type { Json, JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import type { PropagationPolicy, ResourceDefinition } from '../../registry';
import type { Preconditions } from '../../storage';
import { readOptionalObject } from './body';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts } from '../served-resource';
import { dryRunErrors, invalidOptions } from './write-options';

/** The validated options of a delete request. */
export interface DeleteOptions {
  readonly gracePeriodSeconds: number | undefined;
  readonly propagationPolicy: PropagationPolicy | undefined;
  readonly orphanDependents: boolean | undefined;
  readonly preconditions: Preconditions;
  readonly isDryRun: boolean;
  /** The options that the client set, as admission sees them. */
  readonly sent: JsonObject;
}

const KIND = { group: 'meta.k8s.io', version: 'v1', kind: 'DeleteOptions' };

/** Reads and validates the options. As in Kubernetes, a body replaces the query entirely. */
export async function readDeleteOptions(
  context: ResourceRequestContext,
  { types, limits }: Pick<HandlerParts, 'types' | 'limits'>,
): Promise<DeleteOptions> {
  const body = await readOptionalObject(context, limits.requestBodyBytesMax, { types, kind: KIND });
  if (body !== undefined) checkKind(body);
  const options = deleteOptionsOf(body ?? fromQuery(context.request.query));
  const { group, resource } = context.info;
  if (body !== undefined) {
    // Kubernetes logs the version in which it decoded the options.
    const apiVersion = textOf(body['apiVersion']) || 'meta.k8s.io/__internal';
    const whole = (): JsonObject => ({ kind: KIND.kind, apiVersion, ...options.sent });
    context.record.decodedRequest = { metadata: {}, whole };
  }
  // k8s: for a Namespace alone, this means the foreground.
  const isForeground =
    group === '' && resource === 'namespaces' && options.orphanDependents === false;
  return isForeground ? { ...options, propagationPolicy: 'Foreground' } : options;
}

/** Validates options that are already parsed, such as those embedded in an Eviction. */
export function deleteOptionsOf(source: JsonObject): DeleteOptions {
  const dryRun = stringsOf(source['dryRun']);
  const policy = source['propagationPolicy'] ?? undefined;
  const orphanDependents = source['orphanDependents'];
  const errors: FieldError[] = [...dryRunErrors(dryRun)];
  if (policy !== undefined && !isPolicy(policy)) {
    errors.push(unsupportedField('propagationPolicy', policy, [...POLICIES, 'nil']));
  }
  if (policy !== undefined && typeof orphanDependents === 'boolean') {
    const text = 'orphanDependents and deletionPropagation cannot be both set';
    errors.push(invalidField('propagationPolicy', policy, text));
  }
  if (errors.length > 0) throw invalidOptions('DeleteOptions', errors);
  return {
    gracePeriodSeconds: graceOf(source['gracePeriodSeconds']),
    propagationPolicy:
      policy !== undefined && isPolicy(policy) ? policy : formerPolicy(orphanDependents),
    orphanDependents: typeof orphanDependents === 'boolean' ? orphanDependents : undefined,
    preconditions: preconditionsOf(source['preconditions']),
    isDryRun: dryRun.length > 0,
    sent: sentOptions({ ...source, dryRun: dryRun.length > 0 ? dryRun : undefined }),
  };
}

const FIELDS = [
  'gracePeriodSeconds',
  'preconditions',
  'orphanDependents',
  'propagationPolicy',
  'dryRun',
];

function sentOptions(source: JsonObject): JsonObject {
  const set = FIELDS.filter((name) => source[name] !== undefined && source[name] !== null);
  return Object.fromEntries(set.map((name) => [name, source[name]]));
}

/** Rejects a body of another kind: it was not meant as options, so deleting would be unsafe. */
function checkKind(body: JsonObject): void {
  const kind = textOf(body['kind']) ?? '';
  const apiVersion = textOf(body['apiVersion']) ?? '';
  // Typed clients send the group and version of the deleted object, such as `autoscaling/v2`.
  const isKnownVersion = apiVersion === '' || /(^|\/)v\d\w*$/.test(apiVersion);
  if ((kind === '' || kind === 'DeleteOptions') && isKnownVersion) return;
  throw badRequest(
    `the object provided is unrecognized (must be of type DeleteOptions): received kind ` +
      `${JSON.stringify(kind)} in version ${JSON.stringify(apiVersion)}`,
  );
}

/** The kind's warning for a deletion without a propagation policy. */
export function policyWarning(
  { strategy }: ResourceDefinition,
  { propagationPolicy }: DeleteOptions,
): string | undefined {
  return propagationPolicy === undefined ? strategy.missingPolicyWarning : undefined;
}

const POLICIES = ['Foreground', 'Background', 'Orphan'] as const;

/** Maps the deprecated `orphanDependents` to a propagation policy. */
function formerPolicy(orphanDependents: Json | undefined): PropagationPolicy | undefined {
  if (typeof orphanDependents !== 'boolean') return undefined;
  return orphanDependents ? 'Orphan' : 'Background';
}

function isPolicy(value: Json): value is PropagationPolicy {
  return POLICIES.some((policy) => policy === value);
}

function fromQuery(query: URLSearchParams): JsonObject {
  const preconditions = ['uid', 'resourceVersion']
    .map((name) => [name, query.get(name) ?? ''] as const)
    .filter(([, value]) => value !== '');
  return {
    gracePeriodSeconds: integerParameter(query, 'gracePeriodSeconds'),
    propagationPolicy: query.get('propagationPolicy'),
    orphanDependents: orphanParameter(query),
    preconditions: preconditions.length === 0 ? undefined : Object.fromEntries(preconditions),
    dryRun: query.getAll('dryRun'),
  };
}

/** Kubernetes takes an empty value, as from an unset variable, for true. */
function orphanParameter(query: URLSearchParams): boolean | undefined {
  if (query.get('orphanDependents') === '') {
    throw badRequest('orphanDependents is empty: set it to true or false, or leave it out');
  }
  return booleanParameter(query, 'orphanDependents');
}

function graceOf(value: Json | undefined): number | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  throw badRequest(`gracePeriodSeconds must be a whole number: received ${JSON.stringify(value)}`);
}

function preconditionsOf(value: Json | undefined): Preconditions {
  const given = isJsonObject(value) ? value : {};
  return { uid: textOf(given['uid']), resourceVersion: textOf(given['resourceVersion']) };
}

function textOf(value: Json | undefined): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

function stringsOf(value: Json | undefined): readonly string[] {
  return Array.isArray(value) ? (value as readonly Json[]).map(String) : [];
}
