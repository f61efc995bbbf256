/**
 * TokenRequest: `POST …/serviceaccounts/<name>/token` answers with a new token of the account
 * (K68), for the audiences asked for, and bound to a pod, a secret or a node if one is named.
 */
import type { Clock } from '../../../base/ports/clock';
import { invalidField, type FieldError } from '../../machinery/field-error';
import {
  JsonNumber,
  type GroupResource,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';
import { badRequest, conflict, invalid, notFound } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import type { Storage } from '../../storage';
import { objectAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import { serviceAccountUser } from '../service-account-name';
import type { ServiceAccountTokens, TokenClaims, TokenReference } from '../service-account-tokens';
import type { Review, ReviewRequest } from './review';

/** What tokens are made of. */
export interface TokenRequestParts {
  readonly tokens: ServiceAccountTokens;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get'>;
  readonly clock: Clock;
  /** A new random uid, which names the token. */
  readonly newId: () => string;
}

const LIFETIME_SECONDS = 3_600;
const LIFETIME_SECONDS_MIN = 600;
const LIFETIME_SECONDS_MAX = 2 ** 32;

/** What a token can be bound to. */
const BOUND_KINDS: ReadonlyMap<string, string> = new Map([
  ['Pod', 'pods'],
  ['Secret', 'secrets'],
  ['Node', 'nodes'],
]);

/** The token subresource of service accounts. */
export function tokenRequest(parts: TokenRequestParts): Review {
  return async (request) => {
    const { name, namespace } = request;
    const nowMs = parts.clock.wallMs();
    const completed = completeRequest(request, { audiences: parts.tokens.audiences, nowMs });
    refuse([...lifetimeProblems(lifetimeOf(completed)), ...identityProblems(request)]);
    const account = await find(parts, 'serviceaccounts', { namespace, name });
    const object = await request.admit(withAccountUid(completed, account));
    const expirationSeconds = lifetimeOf(object);
    const bound = await boundObjects(parts, request, objectAt(object, 'spec', 'boundObjectRef'));
    const now = Math.floor(nowMs / 1000);
    const claims: TokenClaims = {
      aud: textsAt(object, 'spec', 'audiences'),
      exp: now + expirationSeconds,
      iat: now,
      iss: parts.tokens.issuer,
      jti: parts.newId(),
      'kubernetes.io': { namespace, ...bound, serviceaccount: referenceTo(account) },
      nbf: now,
      sub: serviceAccountUser({ namespace, name }),
    };
    return {
      ...object,
      status: {
        expirationTimestamp: formatTime(nowMs + expirationSeconds * 1000),
        token: await parts.tokens.sign(claims),
      },
    };
  };
}

/** A uid in the request is a precondition. */
function withAccountUid(request: KubernetesObject, account: KubernetesObject): KubernetesObject {
  const { uid = '', name = '' } = account.metadata;
  const asked = request.metadata.uid ?? uid;
  if (asked === uid) return { ...request, metadata: { ...request.metadata, uid } };
  const why =
    `the UID in the token request (${asked}) does not match ` +
    `the UID of the service account (${uid})`;
  throw conflict({ group: 'authentication.k8s.io', resource: 'TokenRequest' }, name, why);
}

/** The request with all that its sender left open: admission sees what is going to be signed. */
function completeRequest(
  { object, name, namespace }: ReviewRequest,
  { audiences, nowMs }: { readonly audiences: readonly string[]; readonly nowMs: number },
): KubernetesObject {
  const given = textsAt(object, 'spec', 'audiences');
  return {
    ...object,
    metadata: { ...object.metadata, name, namespace, creationTimestamp: formatTime(nowMs) },
    spec: {
      ...objectAt(object, 'spec'),
      audiences: given.length === 0 ? audiences : given,
      expirationSeconds: lifetimeOf(object),
    },
  };
}

/** What the token is bound to, as its claims name it; a pod brings its node. */
async function boundObjects(
  parts: TokenRequestParts,
  { name, namespace }: ReviewRequest,
  ref: JsonObject,
): Promise<Pick<TokenClaims['kubernetes.io'], 'pod' | 'secret' | 'node'>> {
  const kind = textAt(ref, 'kind');
  if (kind === '') return {};
  const resource = textAt(ref, 'apiVersion') === 'v1' ? BOUND_KINDS.get(kind) : undefined;
  if (resource === undefined) {
    const type = `${textAt(ref, 'apiVersion')}, Kind=${kind}`;
    throw badRequest(`cannot bind token to object of type ${type}`);
  }
  const place = kind === 'Node' ? '' : namespace;
  const found = await find(parts, resource, { namespace: place, name: textAt(ref, 'name') });
  const spec = objectAt(found, 'spec');
  if (kind === 'Pod' && textAt(spec, 'serviceAccountName') !== name) {
    const account = JSON.stringify(name);
    throw badRequest(
      `cannot bind token for serviceaccount ${account} to pod running with different ` +
        'serviceaccount name.',
    );
  }
  const uid = textAt(ref, 'uid');
  if (uid !== '' && uid !== found.metadata.uid) {
    const why =
      `the UID in the bound object reference (${uid}) does not match the UID in record. ` +
      'The object might have been deleted and then recreated';
    throw conflict({ group: '', resource: kind }, textAt(ref, 'name'), why);
  }
  return { [kind.toLowerCase()]: referenceTo(found), ...(await nodeOf(parts, spec)) };
}

/** The node that a pod runs on, if it is known. */
async function nodeOf(
  { storageOf }: TokenRequestParts,
  podSpec: JsonObject,
): Promise<{ readonly node?: TokenReference }> {
  const name = textAt(podSpec, 'nodeName');
  if (name === '') return {};
  const node = await storageOf({ group: '', resource: 'nodes' }).get(name, { kind: 'any' });
  return node === undefined ? {} : { node: referenceTo(node.object) };
}

async function find(
  { storageOf }: TokenRequestParts,
  resource: string,
  at: { readonly namespace: string; readonly name: string },
): Promise<KubernetesObject> {
  const path = at.namespace === '' ? at.name : `${at.namespace}/${at.name}`;
  const found = await storageOf({ group: '', resource }).get(path, { kind: 'consistent' });
  if (found === undefined) throw notFound({ group: '', resource }, at.name);
  return found.object;
}

function referenceTo({ metadata }: KubernetesObject): TokenReference {
  return { name: metadata.name ?? '', uid: metadata.uid ?? '' };
}

function lifetimeOf(request: KubernetesObject): number {
  const value = valueAt(request, 'spec', 'expirationSeconds');
  if (value instanceof JsonNumber) return Number(value.text);
  return typeof value === 'number' ? value : LIFETIME_SECONDS;
}

function lifetimeProblems(seconds: number): readonly FieldError[] {
  const problem = (text: string): readonly FieldError[] => [
    invalidField('spec.expirationSeconds', seconds, text),
  ];
  if (seconds < LIFETIME_SECONDS_MIN) {
    return problem('may not specify a duration less than 10 minutes');
  }
  if (seconds > LIFETIME_SECONDS_MAX) {
    return problem('may not specify a duration larger than 2^32 seconds');
  }
  return [];
}

/** The body may repeat what the URL says, and nothing else. */
function identityProblems({ object, name, namespace }: ReviewRequest): readonly FieldError[] {
  const expected = { name, namespace };
  return (['name', 'namespace'] as const).flatMap((field) => {
    const given = object.metadata[field] ?? '';
    if (given === '' || given === expected[field]) return [];
    const text = `must match the service account ${field} if specified`;
    return [invalidField(`metadata.${field}`, given, text)];
  });
}

function refuse(errors: readonly FieldError[]): void {
  if (errors.length === 0) return;
  const causes = errors.map((error) => ({ ...error }));
  throw invalid({ group: 'authentication.k8s.io', kind: 'TokenRequest' }, '', causes);
}
