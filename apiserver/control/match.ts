/** Selects requests, for faults and for queries of the request log. */
import { matchesPattern } from '../../base/faults/options';
import { API_SERVER_USER } from '../auth';
import { isJsonObject } from '../machinery/json';
import type { Json } from '../machinery/object';
import { badRequest } from '../machinery/status';
import { oneOf } from './query';
import { resolveResource, type ResourceSources } from './resource-names';
import { CHECKS } from './action-options';
import type { RequestSubject } from './inspection/contract';

/** The verbs that change objects. */
export const WRITE_VERBS = ['create', 'update', 'patch', 'delete', 'deletecollection'] as const;
/** The verbs of resource requests. */
export const VERBS = ['get', 'list', 'watch', ...WRITE_VERBS] as const;
/** The fields of a {@link RequestMatch}. */
export const MATCH_FIELDS = ['verb', 'resource', 'namespace', 'name', 'user', 'userAgent'] as const;

type OneOrMore<T> = T | readonly T[];

/** All given fields must match. A list matches if any of its values does. */
export interface RequestMatch {
  readonly verb?: OneOrMore<(typeof VERBS)[number]>;
  /** `configmaps`, `deployments.apps`; a subresource as `pods/status`. */
  readonly resource?: OneOrMore<string>;
  /** Exact, or a prefix followed by `*`. */
  readonly namespace?: OneOrMore<string>;
  /** Exact, or a prefix followed by `*`. */
  readonly name?: OneOrMore<string>;
  /** Exact, or a prefix followed by `*`. Only `system:apiserver` alone selects the controllers. */
  readonly user?: OneOrMore<string>;
  /** A substring of the User-Agent header. */
  readonly userAgent?: OneOrMore<string>;
}

type Values = Partial<Record<(typeof MATCH_FIELDS)[number], readonly string[]>>;

/** A validated {@link RequestMatch}. */
export class Matcher {
  /** Each resource is `group/resource/subresource`. */
  readonly #values: Values;

  constructor(values: Values) {
    this.#values = values;
  }

  /** Undefined if any verb matches. */
  get verbs(): readonly string[] | undefined {
    return this.#values.verb;
  }

  /** Whether it asks for the server's own controllers, which no other match selects. */
  get selectsControllers(): boolean {
    return this.#values.user?.every((name) => name === API_SERVER_USER.name) ?? false;
  }

  matches(subject: RequestSubject): boolean {
    return this.matchesExceptName(subject) && matchesPattern(this.#values.name, subject.name);
  }

  matchesExceptName(subject: RequestSubject): boolean {
    const { verb, resource, namespace, user, userAgent } = this.#values;
    if (isControllerSubject(subject) && !this.selectsControllers) return false;
    return (
      (verb?.includes(subject.verb) ?? true) &&
      (resource?.includes(`${subject.group}/${subject.resource}/${subject.subresource}`) ?? true) &&
      matchesPattern(namespace, subject.namespace) &&
      matchesPattern(user, subject.user) &&
      (userAgent?.some((part) => subject.userAgent.includes(part)) ?? true)
    );
  }
}

function isControllerSubject({ user, userAgent }: RequestSubject): boolean {
  return user === API_SERVER_USER.name && userAgent.startsWith('keelson-');
}

/** Rejects an unknown field, verb or resource with a 400. */
export async function parseMatch(
  sources: ResourceSources,
  match: Json,
  signal: AbortSignal,
): Promise<Matcher> {
  if (!isJsonObject(match)) throw badRequest('match must be an object');
  const values: Values = {};
  for (const [name, value] of Object.entries(match)) {
    const field = oneOf('match option', name, MATCH_FIELDS);
    values[field] = matchValues(field, value);
  }
  for (const verb of values.verb ?? []) oneOf('verb', verb, VERBS);
  CHECKS.patterns([values.namespace, values.name, values.user].flat());
  if (values.resource !== undefined) {
    const keys: string[] = [];
    for (const text of values.resource) keys.push(...(await resourceKeys(sources, text, signal)));
    values.resource = keys;
  }
  return new Matcher(values);
}

async function resourceKeys(
  sources: ResourceSources,
  text: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const [name = '', ...rest] = text.split('/');
  const subresource = rest.join('/');
  const found = await resolveResource(sources, name, signal);
  if (rest.length > 0) {
    const known = found.flatMap(({ subresources }) => subresources.map((each) => each.name));
    oneOf(`${name} subresource`, subresource, [...new Set(known)]);
  }
  return found.map(({ group, resource }) => `${group}/${resource}/${subresource}`);
}

/** The strings of a match option, which is one string or a list. Throws a 400. */
export function matchValues(field: string, value: Json | undefined): string[] {
  return CHECKS.matchValues(field, value);
}
