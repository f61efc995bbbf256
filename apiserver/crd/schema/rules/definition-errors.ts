/** Validates the expressions of a CRD's rules. */
import { appendErrors, invalidField, type FieldError } from '../../../machinery/field-error';
import type { JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import type { RuleCompiler } from './compile';
import { hasRules } from './has-rules';
import { costErrors, costOfAll, countInside, TotalCost, type Count } from './rule-costs';
import { typeOfSchema } from './schema-types';

const UNTYPED =
  'Internal error: internal error: failed to construct type information for ' +
  'x-kubernetes-validations rules: unable to convert structural schema to CEL declarations';

/**
 * The errors in the expressions of a schema and its subschemas. If `isOld`, the schema is unchanged
 * and is exempt from the cost limits.
 */
export function expressionErrors(
  schema: StructuralSchema,
  at: string,
  compiler: RuleCompiler,
  isOld = false,
): readonly FieldError[] {
  const total = new TotalCost();
  const place = { isRoot: true, uncorrelated: undefined, count: 1, isOld, compiler };
  return [...errorsOf(schema, at, place, total), ...total.errors(at)];
}

/** A schema's position within its root. */
interface Place {
  readonly isRoot: boolean;
  /** The enclosing schema whose items cannot be correlated with their old values. */
  readonly uncorrelated: string | undefined;
  readonly count: Count;
  readonly isOld: boolean;
  readonly compiler: RuleCompiler;
}

function errorsOf(
  schema: StructuralSchema,
  at: string,
  place: Place,
  total: TotalCost,
): readonly FieldError[] {
  if (!hasRules(schema)) return [];
  const { items, properties = {}, additionalProperties: values } = schema;
  const inside = { ...place, isRoot: false, count: countInside(schema, place.count) };
  const untold = { ...inside, uncorrelated: place.uncorrelated ?? at };
  const ofItems = schema['x-kubernetes-list-type'] === 'map' ? inside : untold;
  const errors = Object.entries(properties).flatMap(([name, each]) =>
    errorsOf(each, `${at}.properties[${name}]`, inside, total),
  );
  if (typeof values === 'object') {
    appendErrors(errors, errorsOf(values, `${at}.additionalProperties`, inside, total));
  }
  if (items !== undefined) appendErrors(errors, errorsOf(items, `${at}.items`, ofItems, total));
  return [...errors, ...ownErrors(schema, at, place, total)];
}

function ownErrors(
  schema: StructuralSchema,
  at: string,
  place: Place,
  total: TotalCost,
): readonly FieldError[] {
  const { isRoot, uncorrelated, count, isOld, compiler } = place;
  const rules = compiler.rulesOf(schema, isRoot);
  if (rules[0]?.problem !== undefined && typeOfSchema(schema, compiler.gates) === undefined) {
    return [{ reason: 'InternalError', field: `${at}.x-kubernetes-validations`, message: UNTYPED }];
  }
  return rules.flatMap((compiled, i) => {
    const { rule, problem, messageProblem, usesOldSelf, messageCost } = compiled;
    const here = `${at}.x-kubernetes-validations[${String(i)}]`;
    const shown: JsonObject = { ...rule };
    const cost = costOfAll(compiled.cost, schema, count);
    total.add(`${here}.rule`, cost);
    total.add(`${here}.messageExpression`, messageCost);
    const errors: FieldError[] = isOld ? [] : [...costErrors('rule', `${here}.rule`, cost)];
    if (problem !== undefined) errors.push(invalidField(`${here}.rule`, shown, problem));
    if (messageProblem !== undefined) {
      errors.push(invalidField(`${here}.messageExpression`, shown, messageProblem));
    } else if (!isOld) {
      appendErrors(
        errors,
        costErrors('messageExpression', `${here}.messageExpression`, messageCost),
      );
    }
    if (usesOldSelf && uncorrelated !== undefined) {
      const text = 'oldSelf cannot be used on the uncorrelatable portion of the schema within';
      errors.push(invalidField(`${here}.rule`, rule.rule, `${text} ${uncorrelated}`));
    }
    if (!usesOldSelf && rule.optionalOldSelf !== undefined) {
      const text = 'may not be set if oldSelf is not used in rule';
      errors.push(invalidField(`${here}.optionalOldSelf`, rule.optionalOldSelf, text));
    }
    return errors;
  });
}
