/**
 * Turns the claims of a verified token into a user (K94), by the `claimValidationRules`,
 * `claimMappings` and `userValidationRules` of one issuer. Each field of the file is read into a
 * function, which throws a `TokenError` for claims that it does not accept.
 */
import type { UserInfo } from '../auth';
import { isList } from '../cel';
import type { ConfigField } from '../machinery/config-field';
import { forbiddenField, invalidField, requiredField } from '../machinery/field-error';
import { textAt, valueAt } from '../machinery/fields';
import { isJsonArray } from '../machinery/json';
import { dnsSubdomainProblems } from '../machinery/name-validation';
import type { Json, JsonObject } from '../machinery/object';
import { Expression, TokenError } from './expressions';
import { computedNameCheck, prefixedNameCheck, type NameCheck } from './reserved-names';

/** Computes something from the claims of a token. */
export type FromClaims<T> = (claims: JsonObject) => T;

type Fields<Name extends string> = Readonly<Record<Name, ConfigField>>;

/** A mapping or rule, with its expression if it has one. */
interface Reader<T> {
  readonly read: FromClaims<T>;
  readonly expression?: Expression;
}

/** The mapping of a username or of groups. */
interface NameReader<T> extends Reader<T> {
  readonly check: NameCheck;
}

const CREDENTIAL_ID = 'authentication.kubernetes.io/credential-id';

/** Throws a `ConfigError` for what kube-apiserver rejects. */
export function userMappingOf(
  fields: Fields<'claimValidationRules' | 'claimMappings' | 'userValidationRules'>,
): FromClaims<UserInfo> {
  const mappings = fields.claimMappings.fields('username', 'groups', 'uid', 'extra');
  const claimRules = fields.claimValidationRules.distinctItems('claim', 'expression').map(ruleOf);
  const username = usernameOf(mappings.username);
  const groups = groupsOf(mappings.groups);
  const uid = uidOf(mappings.uid);
  const extras = mappings.extra.distinctItems('key').map(extraOf);
  const userRules = fields.userValidationRules
    .distinctItems('expression')
    .map((rule) => conditionOf(rule.fields('expression', 'message'), 'user'));
  const isVerified = [username, ...extras, ...claimRules].some(({ expression }) =>
    expression?.readsClaim('email_verified'),
  );
  if (username.expression?.readsClaim('email') === true && !isVerified) {
    const detail =
      'uses claims.email, so it, a claim validation rule or an extra mapping must use ' +
      'claims.email_verified';
    mappings.username.refuse(forbiddenField(`${mappings.username.path}.expression`, detail));
  }
  return (claims) => {
    for (const rule of claimRules) rule.read(claims);
    const jti = claims['jti'];
    const id = typeof jti === 'string' && jti !== '' ? [`JTI=${jti}`] : [];
    const pairs = [[CREDENTIAL_ID, id] as const, ...extras.map((each) => each.read(claims))];
    const extra = Object.fromEntries(pairs.filter(([, values]) => values.length > 0));
    const name = username.read(claims);
    const rest = { uid: uid(claims), groups: groups.read(claims), extra };
    for (const rule of userRules) rule.read({ username: name, ...rest });
    username.check([name], claims);
    groups.check(rest.groups, claims);
    return { name, ...rest };
  };
}

function ruleOf(field: ConfigField): Reader<void> {
  const rule = field.fields('claim', 'requiredValue', 'expression', 'message');
  if (requiredSource(field, rule) === 'expression') {
    forbid(rule.requiredValue, 'expression');
    return conditionOf(rule, 'claims');
  }
  forbid(rule.message, 'claim');
  const claim = rule.claim.text();
  const wanted = rule.requiredValue.optionalText();
  const read: FromClaims<void> = (claims) => {
    if (textClaim(claims, claim) === wanted) return;
    throw new TokenError(`the claim "${claim}" does not have the required value "${wanted}"`);
  };
  return { read };
}

function conditionOf(
  rule: Fields<'expression' | 'message'>,
  variable: 'claims' | 'user',
): Reader<void> {
  const expression = new Expression(rule.expression, variable, 'bool');
  const message = rule.message.optionalText() || expression.text;
  const read: FromClaims<void> = (input) => {
    if (expression.evaluate(input) !== true) throw expression.error(`is false: ${message}`);
  };
  return { read, expression };
}

function usernameOf(field: ConfigField): NameReader<string> {
  const mapping = field.fields('claim', 'prefix', 'expression');
  const source = requiredSource(field, mapping);
  const prefix = prefixOf(mapping.prefix, source);
  const nonEmpty = (name: string): string => {
    if (name === '') throw new TokenError('the username is empty');
    return prefix + name;
  };
  if (source === 'expression') {
    const expression = new Expression(mapping.expression, 'claims');
    const check = computedNameCheck(mapping.expression, expression);
    return { read: (claims) => nonEmpty(textResult(expression, claims)), expression, check };
  }
  const claim = mapping.claim.text();
  const read: FromClaims<string> = (claims) => {
    const { email_verified: isVerified = true } = claims;
    if (claim === 'email' && isVerified !== true) throw new TokenError('the email is not verified');
    return nonEmpty(textClaim(claims, claim));
  };
  return { read, check: prefixedNameCheck(prefix) };
}

function groupsOf(field: ConfigField): NameReader<readonly string[]> {
  const mapping = field.fields('claim', 'prefix', 'expression');
  const source = sourceOf(field, mapping);
  if (source === undefined) return { read: () => [], check: () => undefined };
  const prefix = prefixOf(mapping.prefix, source);
  if (source === 'expression') {
    const expression = new Expression(mapping.expression, 'claims');
    const check = computedNameCheck(mapping.expression, expression);
    return { read: (claims) => textsResult(expression, claims), check };
  }
  const claim = mapping.claim.text();
  const read: FromClaims<readonly string[]> = (claims) => {
    const value = claimOf(claims, claim);
    // Without its groups, the user could pass a rule that excludes one of them.
    if (value === undefined && valueAt(claims['_claim_names'], claim) !== undefined) {
      throw new TokenError(`the claim "${claim}" is distributed, which keelson does not support`);
    }
    const groups = isJsonArray(value) ? value : [value ?? []].flat();
    if (groups.every((group) => typeof group === 'string')) return groups.map((g) => prefix + g);
    throw new TokenError(`the claim "${claim}" is not a string or a list of strings`);
  };
  return { read, check: prefixedNameCheck(prefix) };
}

function uidOf(field: ConfigField): FromClaims<string> {
  const mapping = field.fields('claim', 'expression');
  const source = sourceOf(field, mapping);
  if (source === undefined) return () => '';
  const text = mapping[source].text();
  if (source === 'claim') return (claims) => textClaim(claims, text);
  const expression = new Expression(mapping.expression, 'claims');
  return (claims) => textResult(expression, claims);
}

function extraOf(field: ConfigField): Reader<readonly [string, readonly string[]]> {
  const mapping = field.fields('key', 'valueExpression');
  const key = mapping.key.text();
  const reject = (why: string): never => field.refuse(invalidField(mapping.key.path, key, why));
  const domain = /^([^/]+)\/[a-z\d/\-._~%!$&'()*+,;=:]+$/.exec(key)?.[1] ?? '';
  if (dnsSubdomainProblems(domain).length > 0) {
    reject('must be a domain-prefixed path in lower case, such as "example.com/team"');
  }
  if (/(^|\.)(k8s|kubernetes)\.io$/.test(domain)) reject('this domain is reserved for Kubernetes');
  const expression = new Expression(mapping.valueExpression, 'claims');
  return { read: (claims) => [key, textsResult(expression, claims)], expression };
}

type Source = 'claim' | 'expression';

function sourceOf(field: ConfigField, fields: Fields<Source>): Source | undefined {
  const given = (['claim', 'expression'] as const).filter((each) => fields[each].optionalText());
  if (given.length < 2) return given[0];
  return field.refuse(forbiddenField(field.path, 'claim and expression cannot both be set'));
}

function requiredSource(field: ConfigField, fields: Fields<Source>): Source {
  const source = sourceOf(field, fields);
  return source ?? field.refuse(requiredField(field.path, 'claim or expression is required'));
}

function prefixOf(field: ConfigField, source: Source): string {
  if (source === 'expression') forbid(field, source);
  else if (field.value === undefined) {
    field.refuse(requiredField(field.path, 'a claim needs a prefix; write "" for none'));
  }
  return field.optionalText();
}

function forbid(field: ConfigField, source: Source): void {
  if (field.optionalText() === '') return;
  field.refuse(forbiddenField(field.path, `may not be specified when ${source} is set`));
}

function claimOf(claims: JsonObject, name: string): Json | undefined {
  return Object.hasOwn(claims, name) ? claims[name] : undefined;
}

function textClaim(claims: JsonObject, name: string): string {
  const value = claimOf(claims, name);
  if (typeof value === 'string' || value === null) return textAt(value);
  throw new TokenError(
    `the claim "${name}" is ${value === undefined ? 'missing' : 'not a string'}`,
  );
}

function textResult(expression: Expression, claims: JsonObject): string {
  const value = expression.evaluate(claims);
  if (typeof value !== 'string') throw expression.error('must return a string');
  return value;
}

/** Null and empty strings are left out. */
function textsResult(expression: Expression, claims: JsonObject): readonly string[] {
  const value = expression.evaluate(claims) ?? [];
  const items = isList(value) ? value : [value];
  if (items.every((item) => typeof item === 'string')) return items.filter((item) => item !== '');
  throw expression.error('must return a string or a list of strings');
}
