/**
 * Decides which mistakes of an audit policy stop the start. Kubernetes accepts a misspelled name or
 * field, and published policies have some, so a mistake is an error only if it lets the
 * credentials of some request into the log, or turns the rest of the log off. Any other gets a
 * warning.
 */
import { WELL_KNOWN, type AuthorizationAttributes, type UserInfo } from '../auth';
import { ConfigError, type Warn } from '../machinery/config-field';
import { allows, fits, fitsResources, type AuditLevel, type AuditRule } from './rule';

/** A part of a policy that does not do what it says. */
export interface Mistake {
  /** Names the field, and how to correct it. */
  readonly problem: string;
  /** Absent if the mistake cannot change which rule decides. */
  readonly effect?: Effect | undefined;
}

type Effect =
  /** The rule misses requests of `meant`, so a later one decides them. */
  | { readonly kind: 'narrows'; readonly rule: AuditRule; readonly meant: AuditRule }
  /** A condition is lost, so the rule decides all requests of `part`: itself, or one item. */
  | { readonly kind: 'widens'; readonly rule: AuditRule; readonly part: AuditRule }
  /** A value is lost, which may have been about any request. */
  | { readonly kind: 'unknown' };

/** A resource whose bodies have credentials, with the verbs for which each level logs them. */
interface Credential {
  readonly title: string;
  readonly target: Readonly<Record<'group' | 'resource' | 'subresource', string>>;
  readonly isNamespaced: boolean;
  readonly verbs: Readonly<Partial<Record<AuditLevel, readonly string[]>>>;
}

const WRITES = ['create', 'update', 'patch'];
const CREDENTIALS: readonly Credential[] = [
  {
    title: 'the values of Secrets',
    target: { group: '', resource: 'secrets', subresource: '' },
    isNamespaced: true,
    verbs: {
      Request: WRITES,
      RequestResponse: [...WRITES, 'get', 'list', 'delete', 'deletecollection'],
    },
  },
  {
    title: 'the tokens of service accounts',
    target: { group: '', resource: 'serviceaccounts', subresource: 'token' },
    isNamespaced: true,
    verbs: { RequestResponse: ['create'] },
  },
  {
    title: 'the tokens in TokenReviews',
    target: { group: 'authentication.k8s.io', resource: 'tokenreviews', subresource: '' },
    isNamespaced: false,
    verbs: { Request: ['create'], RequestResponse: ['create'] },
  },
];

/** Stands for every user, namespace or object that no rule names. */
const UNNAMED = '\0';

/** Throws a `ConfigError` for the first mistake that does harm. Without one, warns of each. */
export function reportMistakes(
  mistakes: readonly Mistake[],
  rules: readonly AuditRule[],
  warn: Warn | undefined,
): void {
  for (const { problem, effect } of mistakes) {
    const harm = effect && (leakOf(effect, rules) ?? lossOf(effect, rules));
    if (harm !== undefined) throw new ConfigError(`${problem} As it is written, ${harm}.`);
  }
  for (const { problem } of mistakes) warn?.(problem);
}

/** A rule of the level `None` that has lost its only condition hides every later rule. */
function lossOf(effect: Effect, rules: readonly AuditRule[]): string | undefined {
  if (effect.kind !== 'widens') return undefined;
  const { decision, ...conditions } = effect.rule;
  const hidesAll = Object.values(conditions).every(({ length }) => length === 0);
  const later = rules.slice(rules.indexOf(effect.rule) + 1);
  const hidesEvents = later.some((rule) => rule.decision.level !== 'None');
  if (decision.level !== 'None' || !hidesAll || !hidesEvents) return undefined;
  return 'it matches every request, so no later rule would log any';
}

function leakOf(effect: Effect, rules: readonly AuditRule[]): string | undefined {
  for (const [index, decider] of rules.entries()) {
    const scope = scopeOf(effect, decider, rules);
    if (scope === undefined) continue;
    const isDecided = (request: AuthorizationAttributes): boolean =>
      fits(scope, request) && rules.find((rule) => fits(rule, request)) === decider;
    for (const credential of CREDENTIALS) {
      const intended = effect.kind === 'narrows' ? loggedVerbs(credential, effect.meant) : [];
      const verbs = loggedVerbs(credential, decider).filter((verb) => !intended.includes(verb));
      if (requestsOf(credential, verbs, scope, decider).some(isDecided)) {
        return `rules[${index}] would log ${credential.title}`;
      }
    }
  }
  return undefined;
}

/** The requests that `decider` may get only because of the mistake. */
function scopeOf(
  effect: Effect,
  decider: AuditRule,
  rules: readonly AuditRule[],
): AuditRule | undefined {
  switch (effect.kind) {
    case 'narrows':
      return rules.indexOf(decider) > rules.indexOf(effect.rule) ? effect.meant : undefined;
    case 'widens':
      return decider === effect.rule ? effect.part : undefined;
    case 'unknown':
      return decider;
  }
}

function loggedVerbs(credential: Credential, { decision }: AuditRule): readonly string[] {
  if (decision.omitStages.includes('ResponseComplete')) return [];
  return credential.verbs[decision.level] ?? [];
}

/**
 * Has a request that reaches both rules, if any does. A rule matches only by listing a value, so
 * the requests that name nothing beyond these two are those that the fewest other rules take.
 */
function* requestsOf(
  { target, isNamespaced }: Credential,
  verbs: readonly string[],
  a: AuditRule,
  b: AuditRule,
): Generator<AuthorizationAttributes> {
  const namespaces = isNamespaced ? common(a.namespaces, b.namespaces) : [''];
  const names = [a, b].flatMap((rule) => rule.resources.flatMap((item) => item.resourceNames));
  for (const name of [UNNAMED, ...names]) {
    const object = { kind: 'resource', ...target, version: 'v1', name } as const;
    if (![a, b].every((rule) => fitsResources(rule, object))) continue;
    for (const verb of verbs.filter((each) => allows(a.verbs, each) && allows(b.verbs, each))) {
      for (const user of usersOf(a, b)) {
        for (const namespace of namespaces) yield { user, verb, target: { ...object, namespace } };
      }
    }
  }
}

function* usersOf(a: AuditRule, b: AuditRule): Generator<UserInfo> {
  for (const name of common(a.users, b.users)) {
    for (const first of orUnnamed(a.userGroups)) {
      for (const second of orUnnamed(b.userGroups)) {
        // An anonymous request is not authorized for credentials.
        const groups = [WELL_KNOWN.authenticatedGroup, first, second];
        yield { name, uid: '', groups, extra: {} };
      }
    }
  }
}

function common(a: readonly string[], b: readonly string[]): readonly string[] {
  return a.length === 0 ? orUnnamed(b) : a.filter((value) => allows(b, value));
}

function orUnnamed(values: readonly string[]): readonly string[] {
  return values.length === 0 ? [UNNAMED] : values;
}
