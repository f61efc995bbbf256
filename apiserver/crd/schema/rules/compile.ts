/** Compiles and caches the CEL rules of a schema (k8s: schema/cel/compilation.go). */
import {
  compileExpression,
  estimateCost,
  ExpressionError,
  failureText,
  mentions,
  ProgramError,
  typeNamed,
  type CompiledExpression,
  type Origin,
  type Type,
} from '../../../cel';
import type { FeatureGates } from '../../../features';
import type { StructuralSchema, ValidationRule } from '../../../schema';
import { isEmbedded, typeOfSchema } from './schema-types';

/** A compiled rule, or its compilation errors. */
export interface CompiledRule {
  readonly rule: ValidationRule;
  /** Undefined if it did not compile. */
  readonly expression: CompiledExpression | undefined;
  readonly problem: string | undefined;
  readonly message: CompiledExpression | undefined;
  readonly messageProblem: string | undefined;
  /** The estimated maximum cost of one evaluation of the rule, and of its message. */
  readonly cost: number;
  readonly messageCost: number;
  /** Whether it is a transition rule, which refers to `oldSelf`. */
  readonly usesOldSelf: boolean;
}

/** Compiles the rules of each schema once. */
export class RuleCompiler {
  readonly gates: FeatureGates;
  readonly originOf: (expression: string) => Origin;
  readonly #known = new WeakMap<StructuralSchema, readonly CompiledRule[]>();

  constructor(gates: FeatureGates, originOf: (expression: string) => Origin = () => 'stored') {
    this.gates = gates;
    this.originOf = originOf;
  }

  /** The rules of a schema itself; `isRoot` if it describes a custom resource. */
  rulesOf(schema: StructuralSchema, isRoot: boolean): readonly CompiledRule[] {
    const rules = schema['x-kubernetes-validations'] ?? [];
    if (rules.length === 0) return [];
    const found = this.#known.get(schema);
    if (found !== undefined) return found;
    const type = typeOfSchema(schema, this.gates, isRoot || isEmbedded(schema));
    const compiled = rules.map((rule) => compileRule(rule, type, this));
    this.#known.set(schema, compiled);
    return compiled;
  }
}

function compileRule(
  rule: ValidationRule,
  self: Type | undefined,
  compiler: RuleCompiler,
): CompiledRule {
  if (self === undefined) {
    const problem = 'failed to convert to declType for CEL validation rules';
    return {
      rule,
      problem,
      expression: undefined,
      message: undefined,
      messageProblem: undefined,
      cost: 0,
      messageCost: 0,
      usesOldSelf: false,
    };
  }
  const oldSelf = rule.optionalOldSelf === true ? typeNamed('optional', self) : self;
  const scope = new Map([
    ['self', self],
    ['oldSelf', oldSelf],
  ]);
  const own = compile(rule.rule ?? '', scope, compiler, { self, wanted: 'bool' });
  const { messageExpression = '' } = rule;
  const text =
    messageExpression === '' || own.problem !== undefined
      ? undefined
      : compile(messageExpression, scope, compiler, { self, wanted: 'string' });
  const messageProblem = text?.problem?.replace(/^cel expression/, 'messageExpression');
  return {
    rule,
    expression: own.expression,
    problem: own.problem,
    message: text?.expression,
    messageProblem: messageProblem?.replace(
      /^(program )?(?=compilation|instantiation)/,
      'messageExpression ',
    ),
    cost: own.cost,
    messageCost: text?.cost ?? 0,
    usesOldSelf: own.usesOldSelf ?? false,
  };
}

interface Compilation {
  readonly expression: CompiledExpression | undefined;
  readonly problem: string | undefined;
  readonly cost: number;
  readonly usesOldSelf?: boolean;
}

function compile(
  expression: string,
  scope: ReadonlyMap<string, Type>,
  { gates, originOf }: RuleCompiler,
  { self, wanted }: { readonly self: Type; readonly wanted: 'bool' | 'string' },
): Compilation {
  const origin = originOf(expression);
  const compiled = compileExpression(expression, scope, origin, { gates });
  if (compiled instanceof ExpressionError) {
    const usesOldSelf = compiled instanceof ProgramError && /\boldSelf\b/.test(expression);
    return {
      expression: undefined,
      problem: failureText(expression, compiled),
      cost: 0,
      usesOldSelf,
    };
  }
  // Earlier releases stored rules whose type they could not infer.
  if (compiled.type.name === wanted || origin === 'stored') {
    const usesOldSelf = mentions(compiled.node, 'oldSelf');
    return {
      expression: compiled,
      problem: undefined,
      cost: estimateCost(compiled, self, gates),
      usesOldSelf,
    };
  }
  return { expression: undefined, problem: `cel expression must evaluate to a ${wanted}`, cost: 0 };
}
