/** Formats one line of the audit log: an audit.k8s.io/v1 Event as JSON. */
import type { AuthorizationAttributes, UserInfo } from '../auth';
import { isJsonArray, isJsonObject, stringifyJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import type { Status } from '../machinery/status';
import { formatMicroTime } from '../machinery/time';
import type { AuditDecision, AuditStage } from './rule';
import { withoutQuotes } from './without-quotes';

/** Kubernetes' limit. */
const AGENT_BYTES_MAX = 1024;

/** What is known of a request at a stage. */
export interface AuditFacts {
  readonly stage: AuditStage;
  readonly auditId: string;
  readonly requestUri: string;
  readonly attributes: AuthorizationAttributes;
  readonly impersonatedUser: UserInfo | undefined;
  /** The decoded body's metadata, which completes what the URL says of the object. */
  readonly requestMetadata: JsonObject;
  readonly sourceIps: readonly string[];
  readonly userAgent: string | undefined;
  readonly receivedMs: number;
  readonly stageMs: number;
  readonly responseStatus: Partial<Status> | undefined;
  readonly requestObject: Json | undefined;
  /** A patch is logged as it was sent, even with its `managedFields`. */
  readonly isPatch: boolean;
  readonly responseObject: Json | undefined;
  readonly annotations: Readonly<Record<string, string>>;
}

/** The event as JSON, without a newline. */
export function auditEventLine(facts: AuditFacts, decision: AuditDecision): string {
  const { attributes, impersonatedUser, requestObject, responseObject } = facts;
  const { annotations, responseStatus } =
    decision.level === 'Metadata' ? withoutQuotes(facts) : facts;
  const shown = (object: Json | undefined): Json | undefined =>
    decision.omitManagedFields && object !== undefined ? withoutManagedFields(object) : object;
  return stringifyJson({
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: decision.level,
    auditID: facts.auditId,
    stage: facts.stage,
    requestURI: facts.requestUri,
    verb: attributes.verb,
    user: userOf(attributes.user),
    impersonatedUser: impersonatedUser && userOf(impersonatedUser),
    sourceIPs: facts.sourceIps,
    userAgent: facts.userAgent && shortAgent(facts.userAgent),
    objectRef: objectRefOf(facts),
    responseStatus: responseStatus && responseStatusOf(responseStatus),
    requestObject: facts.isPatch ? requestObject : shown(requestObject),
    responseObject: shown(responseObject),
    requestReceivedTimestamp: formatMicroTime(facts.receivedMs),
    stageTimestamp: formatMicroTime(facts.stageMs),
    annotations: Object.keys(annotations).length === 0 ? undefined : annotations,
  });
}

function shortAgent(agent: string): string {
  if (Buffer.byteLength(agent) <= AGENT_BYTES_MAX) return agent;
  return `${Buffer.from(agent).toString('utf8', 0, AGENT_BYTES_MAX)}...TRUNCATED`;
}

function userOf({ name, uid, groups, extra }: UserInfo): JsonObject {
  return {
    username: name || undefined,
    uid: uid || undefined,
    groups: groups.length === 0 ? undefined : groups,
    extra: Object.keys(extra).length === 0 ? undefined : extra,
  };
}

function responseStatusOf({ status, message, reason, details, code }: Partial<Status>): JsonObject {
  return { metadata: {}, status, message, reason, details, code };
}

function objectRefOf({
  attributes: { target },
  requestMetadata,
}: AuditFacts): JsonObject | undefined {
  if (target.kind === 'nonResource') return undefined;
  const sent = (field: string): Json | undefined => requestMetadata[field] || undefined;
  return {
    resource: target.resource,
    namespace: target.namespace || sent('namespace'),
    name: target.name || sent('name'),
    uid: sent('uid'),
    apiGroup: target.group || undefined,
    apiVersion: target.version,
    resourceVersion: sent('resourceVersion'),
    subresource: target.subresource || undefined,
  };
}

/** The object, or each one of a list or Table, without `managedFields`. */
function withoutManagedFields(object: Json): Json {
  if (!isJsonObject(object)) return object;
  const { metadata, items, rows } = object;
  return {
    ...object,
    ...(isJsonObject(metadata) ? { metadata: { ...metadata, managedFields: undefined } } : {}),
    ...(isJsonArray(items) ? { items: items.map(withoutManagedFields) } : {}),
    ...(object['kind'] === 'Table' && isJsonArray(rows)
      ? { rows: rows.map(rowWithoutManagedFields) }
      : {}),
  };
}

function rowWithoutManagedFields(row: Json): Json {
  return isJsonObject(row) ? { ...row, object: withoutManagedFields(row['object'] ?? null) } : row;
}
