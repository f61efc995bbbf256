/**
 * Validates an object by the rules of its schema (k8s: schema/cel/validation.go). All rules of one
 * write share a budget, so that no object or rule can block the server.
 */
import {
  CostExceeded,
  EvaluationError,
  Evaluator,
  optionalOf,
  type CelValue,
  type CompiledExpression,
  type Scope,
} from '../../../cel';
import type { FeatureGates } from '../../../features';
import {
  appendErrors,
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../machinery/field-error';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import type { Json } from '../../../machinery/object';
import type { StructuralSchema, ValidationRule } from '../../../schema';
import { isUnchanged, oldItemsOf } from '../values';
import { RuleCompiler, type CompiledRule } from './compile';
import { normalizedPath } from './field-path';
import { hasRules } from './has-rules';
import { withResourceFields } from './schema-types';
import { valueForRules } from './schema-values';

type Errors = readonly FieldError[];

/** k8s: celconfig.PerCallLimit and RuntimeCELCostBudget. */
const ruleBudget = 1_000_000;
const writeBudget = 10_000_000;
const NO_FURTHER_RULES = 'no further validation rules will be run';
const CALL_TOO_COSTLY = `${NO_FURTHER_RULES} due to call cost exceeds limit`;
const OUT_OF_BUDGET = `failed due to running out of cost budget, ${NO_FURTHER_RULES}`;
const messageLengthMax = 5 * 1024;

/**
 * Runs the rules of a custom resource's schema; `old` is undefined for a new object. A rule that
 * fails on an unchanged value is no error, and is added to `ratcheted` instead.
 */
export function validateRules(
  compiler: RuleCompiler,
  schema: StructuralSchema,
  { value, old }: { readonly value: Json; readonly old?: Json | undefined },
  ratcheted: FieldError[] = [],
): Errors {
  if (!hasRules(schema)) return [];
  return errorsOf(compiler, (run) => {
    run.visit(schema, { value, old }, { path: '', isRoot: true, isSame: false });
    appendErrors(ratcheted, run.ratcheted);
  });
}

/** Runs the rules on the schema's own defaults, which also share one budget. */
export function validateDefaultsByRules(
  schema: StructuralSchema,
  at: string,
  gates: FeatureGates,
): Errors {
  return errorsOf(new RuleCompiler(gates, () => 'unchanged'), (run) => {
    const visit = (each: StructuralSchema, place: string): void => {
      if (!hasRules(each)) return;
      const { items, properties = {}, default: value } = each;
      if (value !== undefined) {
        const here = { path: `${place}.default`, isRoot: false, isSame: false };
        const known = run.errors.length;
        // A default must pass on create, and on an update that leaves it as it is.
        run.visit(each, { value, old: undefined }, here);
        if (run.errors.length === known) run.visit(each, { value, old: value }, here);
      }
      if (items !== undefined) visit(items, `${place}.items`);
      for (const [name, property] of Object.entries(properties)) {
        visit(property, `${place}.properties[${name}]`);
      }
    };
    visit(schema, at);
  });
}

/** The errors that a run collects before it ends or exhausts its budget. */
function errorsOf(compiler: RuleCompiler, visit: (run: RuleRun) => void): Errors {
  const run = new RuleRun(compiler);
  try {
    visit(run);
  } catch (error) {
    if (!(error instanceof CostExceeded)) throw error;
  }
  return run.errors;
}

interface Change {
  readonly value: Json;
  readonly old: Json | undefined;
}

interface Place {
  readonly path: string;
  readonly isRoot: boolean;
  /** Whether this is part of an unchanged value, whose errors are ratcheted. */
  readonly isSame: boolean;
}

class RuleRun {
  readonly errors: FieldError[] = [];
  readonly ratcheted: FieldError[] = [];
  readonly #compiler: RuleCompiler;
  #left = writeBudget;

  constructor(compiler: RuleCompiler) {
    this.#compiler = compiler;
  }

  visit(schema: StructuralSchema, { value, old }: Change, place: Place): void {
    if (value === null || !hasRules(schema)) return;
    const isSame = place.isSame || isUnchanged(schema, old, value);
    const here = { ...place, isSame };
    const rules = this.#compiler.rulesOf(schema, place.isRoot);
    if (rules.length > 0) this.#checkAll(schema, rules, { value, old }, here);
    const inside = { isSame, isRoot: false };
    if (isJsonArray(value) && schema.items !== undefined) {
      const oldItemOf = oldItemsOf(schema, old);
      for (const [i, item] of value.entries()) {
        const change = { value: item, old: oldItemOf(item) };
        this.visit(schema.items, change, { ...inside, path: `${place.path}[${String(i)}]` });
      }
    }
    if (!isJsonObject(value)) return;
    const { properties = {}, additionalProperties } = schema;
    for (const [name, field] of Object.entries(value)) {
      const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
      const own = property ?? additionalProperties;
      if (typeof own !== 'object' || field === undefined) continue;
      const child = place.path === '' ? name : `${place.path}.${name}`;
      const path = property === undefined ? `${place.path}[${name}]` : child;
      const change = { value: field, old: isJsonObject(old) ? old[name] : undefined };
      this.visit(own, change, { ...inside, path });
    }
  }

  #checkAll(
    schema: StructuralSchema,
    rules: readonly CompiledRule[],
    { value, old }: Change,
    place: Place,
  ): void {
    const seen = place.isRoot ? withResourceFields(schema) : schema;
    const { gates } = this.#compiler;
    const self = valueForRules(value, seen, gates);
    const before = old === undefined || old === null ? undefined : valueForRules(old, seen, gates);
    const scope = new Map([['self', self]]);
    if (before !== undefined) scope.set('oldSelf', before);
    for (const compiled of rules) {
      const { rule, usesOldSelf } = compiled;
      // An empty rule is reported as such when its CRD is validated.
      if ((rule.rule ?? '').trim() === '') continue;
      const isOptional = rule.optionalOldSelf === true;
      if (usesOldSelf && before === undefined && !isOptional) continue;
      this.#check(compiled, { schema, value, scope }, place);
    }
  }

  #check(
    { rule, expression, problem, message, usesOldSelf }: CompiledRule,
    { schema, value, scope }: { schema: StructuralSchema; value: Json; scope: Scope },
    { path, isSame }: Place,
  ): void {
    const at = path === '' ? '<nil>' : path;
    const fail = (text: string, field = at): void => {
      this.errors.push(invalidField(field, schema.type ?? '', text));
    };
    if (expression === undefined) {
      fail(`rule compile error: ${problem ?? ''}`);
      return;
    }
    const name = (rule.message ?? rule.rule ?? '').trim();
    // k8s: only the rule sees an optional `oldSelf`, and its message does not.
    const result = this.#evaluate(
      expression,
      rule.optionalOldSelf === true ? withOptionalOld(scope) : scope,
    );
    if (result instanceof CostExceeded) {
      const tooCostly = `'${result.message}': ${CALL_TOO_COSTLY} for rule: ${name}`;
      fail(this.#left < 0 ? `validation ${OUT_OF_BUDGET}` : tooCostly);
      throw result;
    }
    if (result instanceof EvaluationError) {
      const isOverload = result.message.startsWith('no such overload');
      const reason = 'call arguments did not match a supported operator, function or macro';
      if (isOverload) fail(`'${result.message}': ${reason} signature for rule: ${name}`);
      else fail(`${result.message} evaluating rule: ${name}`);
      return;
    }
    if (result === true) return;
    const below = normalizedPath(schema, rule.fieldPath ?? '') ?? '';
    const field = below === '' ? at : path === '' ? below : `${path}.${below}`;
    const own = message && this.#evaluate(message, scope);
    if (own instanceof CostExceeded) {
      const tooCostly = `${CALL_TOO_COSTLY} for messageExpression: ${JSON.stringify(rule.messageExpression)}`;
      fail(this.#left < 0 ? `messageExpression evaluation ${OUT_OF_BUDGET}` : tooCostly, field);
      throw own;
    }
    const text = messageOf(own) ?? (rule.message === undefined ? `failed rule: ${name}` : name);
    const failures = isSame && !usesOldSelf ? this.ratcheted : this.errors;
    const showsValue = this.#compiler.gates.isEnabled('CrdRuleErrorsShowValues');
    failures.push(
      ruleError(rule, { field, value: showsValue ? value : (schema.type ?? ''), text }),
    );
  }

  #evaluate(
    expression: CompiledExpression,
    scope: Scope,
  ): CelValue | EvaluationError | CostExceeded {
    const budget = Math.min(ruleBudget, this.#left);
    const evaluator = new Evaluator(budget);
    try {
      return evaluator.evaluate(expression, scope);
    } catch (error) {
      if (error instanceof EvaluationError || error instanceof CostExceeded) return error;
      throw error;
    } finally {
      this.#left -= budget - evaluator.left;
    }
  }
}

function withOptionalOld(scope: Scope): Scope {
  return new Map(scope).set('oldSelf', optionalOf(scope.get('oldSelf')));
}

/** The result of a `messageExpression`, if it can serve as a message. */
function messageOf(result: unknown): string | undefined {
  const text = typeof result === 'string' ? result.trim() : '';
  const isMessage = text !== '' && !text.includes('\n');
  return isMessage && Buffer.byteLength(text) <= messageLengthMax ? text : undefined;
}

function ruleError(
  { reason }: ValidationRule,
  { field, value, text }: { field: string; value: Json; text: string },
): FieldError {
  switch (reason) {
    case 'FieldValueForbidden':
      return forbiddenField(field, text);
    case 'FieldValueRequired':
      return requiredField(field, text);
    case 'FieldValueDuplicate':
      return duplicateField(field, value);
    default: {
      const found = invalidField(field, value, text);
      // k8s: objects and lists are not shown.
      const isLarge = typeof value === 'object' && value !== null;
      return isLarge ? { ...found, message: `Invalid value: ${text}` } : found;
    }
  }
}
