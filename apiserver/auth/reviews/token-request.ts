/**
 * TokenRequest: `POST …/serviceaccounts/<name>/token` returns a new token for the account (K68),
 * for the requested audiences, and bound to a pod, secret or node if one is named.
 */
import type { Clock } from '../../../base/ports/clock';
import { invalidField, type FieldError } from '../../machinery/field-error';
import {
  JsonNumber,
  type GroupResource,
  type Json,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';
import { badRequest, conflict, invalid, notFound } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import type { Storage } from '../../storage';
import { objectAt, textAt, textsAt, valueAt, withoutFields } from '../../machinery/fields';
import { serviceAccountUser } from '../service-account-name';
import type { ServiceAccountTokens, TokenClaims, TokenReference } from '../service-account-tokens';
import type { Review, ReviewRequest } from './review';

export interface TokenRequestParts {
  readonly tokens: ServiceAccountTokens;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get'>;
  readonly clock: Clock;
  /** Returns a random uid for the token's `jti`. */
  readonly newId: () => string;
}

const GROUP = 'authentication.k8s.io';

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
    reject(name, nameProblems(request));
    const account = await find(parts, 'serviceaccounts', { namespace, name });
    checkAccountUid(request, account);
    const { audiences } = parts.tokens;
    const object = completeRequest(request, account, { audiences, nowMs });
    reject('', lifetimeProblems(lifetimeOf(object)));
    await request.admit(object);
    const expirationSeconds = lifetimeOf(object);
    const bound = await boundObjects(parts, request, valueAt(object, 'spec', 'boundObjectRef'));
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
    request.annotate?.('authentication.kubernetes.io/issued-credential-id', `JTI=${claims.jti}`);
    return {
      ...object,
      status: {
        expirationTimestamp: formatTime(nowMs + expirationSeconds * 1000),
        token: await parts.tokens.sign(claims),
      },
    };
  };
}

/** Fills in the request's defaults, so that admission sees what will be signed. */
function completeRequest(
  { object, namespace, gates }: ReviewRequest,
  account: KubernetesObject,
  { audiences, nowMs }: { readonly audiences: readonly string[]; readonly nowMs: number },
): KubernetesObject {
  const given = textsAt(object, 'spec', 'audiences');
  const { name, uid } = referenceTo(account);
  return {
    ...object,
    metadata: {
      ...withoutFields(object.metadata, 'uid'),
      name,
      ...(gates.isEnabled('TokenRequestServiceAccountUIDValidation') && { uid }),
      namespace,
      creationTimestamp: formatTime(nowMs),
    },
    spec: {
      ...withoutFields(objectAt(object, 'spec'), 'attestations'),
      audiences: given.length === 0 ? audiences : given,
      expirationSeconds: lifetimeOf(object),
    },
  };
}

/** The claims for the bound object. A pod's claims include its node. */
async function boundObjects(
  parts: TokenRequestParts,
  { name, namespace }: ReviewRequest,
  ref: Json | undefined,
): Promise<Pick<TokenClaims['kubernetes.io'], 'pod' | 'secret' | 'node'>> {
  if (ref === undefined) return {};
  const kind = textAt(ref, 'kind');
  const apiVersion = textAt(ref, 'apiVersion');
  const groupVersion = apiVersion.includes('/') ? apiVersion : `/${apiVersion}`;
  // Only the group must match, so the version may be left out.
  const resource = groupVersion.startsWith('/') ? BOUND_KINDS.get(kind) : undefined;
  if (resource === undefined) {
    throw badRequest(`cannot bind token to object of type ${groupVersion}, Kind=${kind}`);
  }
  if (textAt(ref, 'name') === '') throw badRequest('Name parameter required.');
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

/** The node that a pod is bound to. It has no UID if the Node does not exist. */
async function nodeOf(
  { storageOf }: TokenRequestParts,
  podSpec: JsonObject,
): Promise<{ readonly node?: TokenReference }> {
  const name = textAt(podSpec, 'nodeName');
  if (name === '') return {};
  const node = await storageOf({ group: '', resource: 'nodes' }).get(name, { kind: 'consistent' });
  return { node: node === undefined ? { name, uid: '' } : referenceTo(node.object) };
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

function nameProblems({ object, name }: ReviewRequest): readonly FieldError[] {
  const given = object.metadata.name ?? name;
  if (given === name) return [];
  return [invalidField('metadata.name', given, 'must match the service account name if specified')];
}

/** A UID in the request guards against an account that was recreated under the same name. */
function checkAccountUid({ object, gates }: ReviewRequest, account: KubernetesObject): void {
  const { name, uid } = referenceTo(account);
  const given = object.metadata.uid ?? uid;
  if (given === uid || !gates.isEnabled('TokenRequestServiceAccountUIDValidation')) return;
  const why =
    `the UID in the token request (${given}) does not match ` +
    `the UID of the service account (${uid})`;
  throw conflict({ group: GROUP, resource: 'TokenRequest' }, name, why);
}

function reject(name: string, errors: readonly FieldError[]): void {
  if (errors.length === 0) return;
  const causes = errors.map((error) => ({ ...error }));
  throw invalid({ group: GROUP, kind: 'TokenRequest' }, name, causes);
}
