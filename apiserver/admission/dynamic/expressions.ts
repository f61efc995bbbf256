/** Evaluates the CEL expressions of webhooks and policies, within Kubernetes' cost limits. */
import {
  admissionScope,
  compileExpression,
  CostExceeded,
  dyn,
  EvaluationError,
  Evaluator,
  type CelMap,
  type CelValue,
  type CompiledExpression,
} from '../../cel';
import { valueForRules } from '../../crd/schema';
import type { FeatureGates } from '../../features';
import { textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { quoted } from '../../machinery/status';
import { authorizerFor, withAccessChecks } from './access-checks';
import type { AdmissionRequest, RequestView } from './request';

const EXPRESSION_COST_MAX = 1_000_000;
const POLICY_BUDGET = 10_000_000;
const OUT_OF_BUDGET =
  'validation failed due to running out of cost budget, no further validation rules will be run';

/** What expressions see besides the request. */
export interface ExpressionInputs {
  readonly params?: JsonObject | undefined;
  readonly namespaceObject?: JsonObject | undefined;
  /** A policy's `spec.variables`. */
  readonly variables?: readonly JsonObject[];
  /** True by default. Without the authorizer, an expression that reaches it fails. */
  readonly hasAuthorizer?: boolean;
}

/** The result of one expression in a list. */
export interface Evaluation {
  /** The validation, annotation or condition that has the expression. */
  readonly source: JsonObject;
  readonly value: CelValue | Error;
  readonly seconds: number;
}

/** Expressions about one state of a write, which share variables and a budget. */
export class Expressions {
  readonly #request: AdmissionRequest;
  readonly #view: RequestView;
  readonly #inputs: ExpressionInputs;
  #scope: Map<string, CelValue> | undefined;
  #budget: number;

  constructor(
    request: AdmissionRequest,
    view: RequestView,
    inputs: ExpressionInputs,
    budget = POLICY_BUDGET,
  ) {
    this.#request = request;
    this.#view = view;
    this.#inputs = inputs;
    this.#budget = budget;
  }

  get budgetLeft(): number {
    return this.#budget;
  }

  /**
   * Evaluates a field of each source, where an absent expression gives null. Running out of budget
   * discards all results.
   */
  async evaluateAll(
    sources: readonly JsonObject[],
    field: string,
  ): Promise<readonly Evaluation[] | CostExceeded> {
    const { clock } = this.#request.parts;
    const results: Evaluation[] = [];
    for (const source of sources) {
      const text = textAt(source, field);
      const startMs = clock.monotonicMs();
      const value = text === '' ? null : await this.evaluate(text);
      if (value instanceof CostExceeded) return value;
      results.push({ source, value, seconds: (clock.monotonicMs() - startMs) / 1000 });
    }
    return results;
  }

  /** Returns the value, or an error whose message is for the client. */
  async evaluate(text: string): Promise<CelValue | Error> {
    const value = await withAccessChecks(() => this.#run(text));
    if (this.#budget < 0) return new CostExceeded(OUT_OF_BUDGET);
    if (!(value instanceof Error)) return value;
    return new Error(`expression '${text}' resulted in error: ${value.message}`);
  }

  #run(text: string): CelValue | Error {
    if (this.#budget < 0) return new CostExceeded(OUT_OF_BUDGET);
    const expression = compile(text, this.#request.parts.gates);
    if (expression instanceof Error) return expression;
    const evaluator = new Evaluator(EXPRESSION_COST_MAX);
    let result: CelValue | Error;
    try {
      result = evaluator.evaluate(expression, (this.#scope ??= this.#createScope()));
    } catch (error) {
      if (!(error instanceof EvaluationError || error instanceof CostExceeded)) throw error;
      result = error;
    }
    this.#budget -= EXPRESSION_COST_MAX - evaluator.left;
    return result;
  }

  #createScope(): Map<string, CelValue> {
    const { params, namespaceObject, variables = [], hasAuthorizer = true } = this.#inputs;
    const { object, oldObject } = this.#view;
    const request = { uid: '', ...this.#request.describe(this.#view) };
    const values = { object, oldObject, request, params, namespaceObject };
    const scope = new Map<string, CelValue>();
    for (const [name, value] of Object.entries(values)) {
      scope.set(name, valueForRules(value ?? null, undefined, this.#request.parts.gates));
    }
    if (hasAuthorizer) scope.set('authorizer', authorizerFor(this.#request));
    return scope.set('variables', this.#lazyVariables(variables));
  }

  /** The value of `variables`. Each is evaluated on first use, and only then can it fail. */
  #lazyVariables(variables: readonly JsonObject[]): CelMap {
    const texts = new Map(
      variables.map((each) => [textAt(each, 'name'), textAt(each, 'expression')]),
    );
    const results = new Map<string, CelValue | Error>();
    const get = (name: CelValue): CelValue | undefined => {
      if (typeof name !== 'string' || !texts.has(name)) return undefined;
      let result = results.get(name);
      if (result === undefined) {
        results.set(name, new Error('it refers to itself'));
        try {
          result = this.#run(texts.get(name) ?? '');
        } finally {
          results.delete(name);
        }
        results.set(name, result);
      }
      if (!(result instanceof Error)) return result;
      const variable = `composited variable ${quoted(name)}`;
      throw new EvaluationError(`${variable} fails to evaluate: ${result.message}`);
    };
    return { kind: 'map', keys: [...texts.keys()], get };
  }
}

/** Declares every name: which ones an expression may use was checked when it was written. */
const TYPES = admissionScope({ hasParams: true, hasPatchTypes: true }).set('variables', dyn);
const COMPILED_MAX = 10_000;
const caches = new WeakMap<FeatureGates, Map<string, CompiledExpression | Error>>();

function compile(text: string, gates: FeatureGates): CompiledExpression | Error {
  const compiled = caches.get(gates) ?? new Map<string, CompiledExpression | Error>();
  const known = compiled.get(text);
  if (known !== undefined) return known;
  const result = compileExpression(text, TYPES, 'stored', { gates });
  if (compiled.size >= COMPILED_MAX) compiled.clear();
  caches.set(gates, compiled.set(text, result));
  return result;
}
