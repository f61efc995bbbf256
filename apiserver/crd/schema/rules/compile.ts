/** The rules of a schema, parsed and judged once (k8s: schema/cel/compilation.go). */
import {
  compileExpression,
  errorText,
  estimateCost,
  ExpressionError,
  mentions,
  typeNamed,
  type Node,
  type Origin,
  type Type,
} from '../../../cel';
import type { StructuralSchema, ValidationRule } from '../../../schema';
import { isEmbedded, typeOfSchema } from './schema-types';

/** A rule that can be used, or why not. */
export interface CompiledRule {
  readonly rule: ValidationRule;
  /** Undefined if there is a problem with it. */
  readonly expression: Node | undefined;
  readonly problem: string | undefined;
  readonly message: Node | undefined;
  readonly messageProblem: string | undefined;
  /** What the rule and its message cost at most, each time they run. */
  readonly cost: number;
  readonly messageCost: number;
  /** Whether it compares with what was there before. */
  readonly usesOldSelf: boolean;
}

const known: Record<Origin, WeakMap<StructuralSchema, readonly CompiledRule[]>> = {
  new: new WeakMap(),
  stored: new WeakMap(),
};

/** The rules of a schema itself; `isRoot` if it describes a custom resource. */
export function compiledRules(
  schema: StructuralSchema,
  isRoot: boolean,
  origin: Origin = 'stored',
): readonly CompiledRule[] {
  const rules = schema['x-kubernetes-validations'] ?? [];
  if (rules.length === 0) return [];
  const found = known[origin].get(schema);
  if (found !== undefined) return found;
  const type = typeOfSchema(schema, isRoot || isEmbedded(schema));
  const compiled = rules.map((rule) => compileRule(rule, type, origin));
  known[origin].set(schema, compiled);
  return compiled;
}

function compileRule(rule: ValidationRule, self: Type | undefined, origin: Origin): CompiledRule {
  if (self === undefined) {
    const problem = 'failed to convert to declType for CEL validation rules';
    const nothing = { expression: undefined, message: undefined, messageProblem: undefined };
    return { rule, problem, ...nothing, cost: 0, messageCost: 0, usesOldSelf: false };
  }
  const oldSelf = rule.optionalOldSelf === true ? typeNamed('optional', self) : self;
  const scope = new Map([
    ['self', self],
    ['oldSelf', oldSelf],
  ]);
  const own = compile(rule.rule ?? '', scope, { self, origin, wanted: 'bool' });
  const { messageExpression = '' } = rule;
  const text =
    messageExpression === ''
      ? undefined
      : compile(messageExpression, scope, { self, origin, wanted: 'string' });
  const messageProblem = text?.problem?.replace(/^cel expression/, 'messageExpression');
  return {
    rule,
    expression: own.node,
    problem: own.problem,
    message: text?.node,
    messageProblem: messageProblem?.replace(/^compilation/, 'messageExpression compilation'),
    cost: own.cost,
    messageCost: text?.cost ?? 0,
    usesOldSelf: mentions(own.node, 'oldSelf'),
  };
}

interface Compilation {
  readonly node: Node | undefined;
  readonly problem: string | undefined;
  readonly cost: number;
}

function compile(
  expression: string,
  scope: ReadonlyMap<string, Type>,
  {
    self,
    origin,
    wanted,
  }: { readonly self: Type; readonly origin: Origin; readonly wanted: 'bool' | 'string' },
): Compilation {
  const checked = compileExpression(expression, scope, origin);
  if (checked instanceof ExpressionError) {
    const problem = `compilation failed: ${errorText(expression, checked)}`;
    return { node: undefined, problem, cost: 0 };
  }
  const { name } = checked.type;
  // cel-go infers more types than we do, so only a field that is declared dynamic is surely wrong.
  const isDeclared = checked.node.op === 'id' || checked.node.op === '.';
  if (name === wanted || (name === 'dyn' && (origin === 'stored' || !isDeclared))) {
    return { node: checked.node, problem: undefined, cost: estimateCost(checked, self) };
  }
  return { node: undefined, problem: `cel expression must evaluate to a ${wanted}`, cost: 0 };
}
