/** The CEL expressions of an AuthenticationConfiguration, which see either `claims` or `user`. */
import {
  compileExpression,
  CostExceeded,
  dyn,
  EvaluationError,
  Evaluator,
  ExpressionError,
  failureText,
  plainName,
  resultLiterals,
  selectsField,
  typeNamed,
  USER_INFO,
  type CelValue,
  type CompiledExpression,
  type StringLiteral,
} from '../cel';
import { featureGatesOf } from '../features';
import type { ConfigField } from '../machinery/config-field';
import { invalidField } from '../machinery/field-error';
import { isJsonArray, isJsonObject } from '../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../machinery/object';

/** Why a token is not accepted. Administrators see the message; the token's bearer does not. */
export class TokenError extends Error {
  override readonly name = 'TokenError';
}

const TYPES = { claims: typeNamed('map', typeNamed('string'), dyn), user: USER_INFO };
/** Kubernetes' limit for one expression. */
const COST_MAX = 1_000_000;

/** One compiled expression. */
export class Expression {
  readonly text: string;
  readonly #path: string;
  readonly #variable: keyof typeof TYPES;
  readonly #compiled: CompiledExpression;

  /** Throws a `ConfigError` unless the field compiles, to a boolean if `result` asks for one. */
  constructor(field: ConfigField, variable: keyof typeof TYPES, result?: 'bool') {
    this.text = field.text();
    this.#path = field.path;
    this.#variable = variable;
    // The file is read before the cluster's version is known, and must work after a move up.
    const gates = featureGatesOf({ kubernetesVersion: 'latest' });
    const names = new Map([[variable, TYPES[variable]]]);
    const compiled = compileExpression(this.text, names, 'unchanged', { gates });
    const reject = (why: string): never => field.refuse(invalidField(field.path, this.text, why));
    this.#compiled =
      compiled instanceof ExpressionError ? reject(failureText(this.text, compiled)) : compiled;
    if (result !== undefined && this.#compiled.type.name !== result) {
      reject(`must evaluate to ${result}`);
    }
  }

  /** Whether it contains `claims.NAME` or `claims.?NAME`. */
  readsClaim(name: string): boolean {
    return selectsField(this.#compiled.node, 'claims', name);
  }

  /** The string literals that can become a part of its result. */
  resultLiterals(): readonly StringLiteral[] {
    return resultLiterals(this.#compiled.node);
  }

  /** Throws a {@link TokenError} if the evaluation fails. */
  evaluate(input: JsonObject): CelValue {
    const scope = new Map([[this.#variable, celValueOf(input)]]);
    try {
      return new Evaluator(COST_MAX).evaluate(this.#compiled, scope);
    } catch (error) {
      if (!(error instanceof EvaluationError) && !(error instanceof CostExceeded)) throw error;
      throw this.error(`failed: ${error.message}`);
    }
  }

  error(problem: string): TokenError {
    return new TokenError(`${this.#path} ${problem}`);
  }
}

/** As in Go's JSON, every number is a double. `claims.a__dot__b` selects the claim `a.b`. */
function celValueOf(value: Json): CelValue {
  if (value instanceof JsonNumber) return Number(value.text);
  if (isJsonArray(value)) return value.map(celValueOf);
  if (!isJsonObject(value)) return value;
  const get = (key: CelValue): CelValue | undefined => {
    const name = typeof key === 'string' ? plainName(key) : undefined;
    if (name === undefined || !Object.hasOwn(value, name)) return undefined;
    return celValueOf(value[name] ?? null);
  };
  return { kind: 'map', keys: Object.keys(value), get };
}
