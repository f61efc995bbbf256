/**
 * Keeps a provider from naming Kubernetes' own users and groups (K94). Otherwise a user who can
 * create a group `system:masters` at the provider is an administrator. A name may start with
 * `system:` only if that part of it comes from the configuration, and not from the token.
 */
import { WELL_KNOWN } from '../auth';
import { isList } from '../cel';
import { ConfigField } from '../machinery/config-field';
import type { JsonObject } from '../machinery/object';
import { Expression, TokenError } from './expressions';

const RESERVED = 'system:';
const OPENING_QUOTE = /^[rR]?("""|'''|"|')/;

/** Throws a `TokenError` unless a mapping may give these names to the token with these claims. */
export type NameCheck = (names: readonly string[], claims: JsonObject) => void;

/** The check for names that are a claim after `prefix`. */
export function prefixedNameCheck(prefix: string): NameCheck {
  return prefix.startsWith(RESERVED) ? () => undefined : rejectReserved;
}

/**
 * The check for the names that an expression returns. It evaluates a copy whose own reserved names
 * are spoiled, so that any which remain are the token's. To look for the name in the expression's
 * text is not enough: `g == 'admins' ? 'system:masters' : g` also passes on a provider's.
 */
export function computedNameCheck(field: ConfigField, expression: Expression): NameCheck {
  const text = expression
    .resultLiterals()
    .filter(({ value }) => value.startsWith(RESERVED))
    .toSorted((a, b) => b.start - a.start)
    .reduce(
      (all, { start }) => all.slice(0, start) + all.slice(start).replace(OPENING_QUOTE, '$&#'),
      expression.text,
    );
  if (text === expression.text) return rejectReserved;
  const spoiled = new Expression(new ConfigField(field.path, text), 'claims');
  return (names, claims) => {
    if (!names.some(isReserved)) return;
    const value = spoiled.evaluate(claims);
    rejectReserved((isList(value) ? value : [value]).filter((each) => typeof each === 'string'));
  };
}

/** Every user with a token is in `system:authenticated` anyway. */
function isReserved(name: string): boolean {
  return name.startsWith(RESERVED) && name !== WELL_KNOWN.authenticatedGroup;
}

function rejectReserved(names: readonly string[]): void {
  const name = names.find(isReserved);
  if (name === undefined) return;
  throw new TokenError(
    `the provider may not name ${JSON.stringify(name)}, because "${RESERVED}" is reserved for ` +
      "Kubernetes. Give the provider's names a prefix, or write this name as the result of an " +
      'expression in --authentication-config',
  );
}
