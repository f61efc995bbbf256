/**
 * The expressions of a ValidatingAdmissionPolicy: evaluated for each write that it matches.
 * k8s: admission/plugin/policy/validating.
 */
import {
  compileExpression,
  CostExceeded,
  dyn,
  EvaluationError,
  Evaluator,
  type CelMap,
  type CelValue,
  type Node,
} from '../../cel';
import { objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';

/** What expressions can name, beside `variables`. */
export const POLICY_NAMES = [
  'object',
  'oldObject',
  'request',
  'params',
  'namespaceObject',
] as const;
/** The values of these names. */
export type PolicyScope = Readonly<Record<(typeof POLICY_NAMES)[number], CelValue>>;

const TYPES = new Map([...POLICY_NAMES, 'variables'].map((name) => [name, dyn]));
/** The steps that all expressions of a policy may take for one write. */
const BUDGET = 1_000_000;

/** Why a policy is against a write. */
export interface Failure {
  readonly message: string;
  /** The reason of the Status: `Invalid`, `Forbidden`, … */
  readonly reason: string;
}

/** What a policy says of a write; nothing if its conditions are not met. */
export interface Verdict {
  readonly failures: readonly Failure[];
  /** For the audit log. */
  readonly notes: ReadonlyMap<string, string>;
}

/** Asks a policy. What goes wrong counts as a failure, unless the policy ignores that. */
export function askPolicy(policy: KubernetesObject, scope: PolicyScope): Verdict {
  const run = new PolicyRun(policy, scope);
  const isStrict = textAt(policy, 'spec', 'failurePolicy') !== 'Ignore';
  const failures: Failure[] = [];
  const notes = new Map<string, string>();
  /** The value; undefined if there is none. */
  const ask = (text: string): CelValue | undefined => {
    const value = run.evaluate(text);
    if (!(value instanceof Error)) return value;
    const message = `expression '${text.trim()}' resulted in error: ${value.message}`;
    if (isStrict) failures.push({ message, reason: 'Invalid' });
    return undefined;
  };
  const list = (name: string): readonly JsonObject[] => objectsAt(policy, 'spec', name);
  // k8s: one that is false decides, whatever went wrong with the others.
  const conditions = list('matchConditions').map((each) => ask(textAt(each, 'expression')));
  if (conditions.includes(false)) return { failures: [], notes };
  if (conditions.includes(undefined)) return { failures, notes };
  for (const validation of list('validations')) {
    const isMet = ask(textAt(validation, 'expression'));
    if (isMet === undefined || isMet === true) continue;
    const reason = textAt(validation, 'reason') || 'Invalid';
    failures.push({ message: messageOf(validation, run), reason });
  }
  for (const annotation of list('auditAnnotations')) {
    const value = ask(textAt(annotation, 'valueExpression'));
    if (typeof value === 'string' && value.trim() !== '') {
      notes.set(`${policy.metadata.name ?? ''}/${textAt(annotation, 'key')}`, value.trim());
    }
  }
  return { failures, notes };
}

function messageOf(validation: JsonObject, run: PolicyRun): string {
  const own = textAt(validation, 'messageExpression');
  const value = own === '' ? '' : run.evaluate(own);
  const text = typeof value === 'string' ? value.trim() : '';
  if (text !== '' && !text.includes('\n')) return text;
  const expression = textAt(validation, 'expression').trim();
  return textAt(validation, 'message').trim() || `failed expression: ${expression}`;
}

/** Expressions of one policy about one write, with a budget for all. */
class PolicyRun {
  readonly #evaluator = new Evaluator(BUDGET);
  readonly #scope: ReadonlyMap<string, CelValue>;

  constructor(policy: KubernetesObject, scope: PolicyScope) {
    const variables = new Map(
      objectsAt(policy, 'spec', 'variables').map((each) => [
        textAt(each, 'name'),
        textAt(each, 'expression'),
      ]),
    );
    const known = new Map<string, CelValue>();
    // Each is worked out when it is asked for first, and only then can it fail.
    const lazy: CelMap = {
      kind: 'map',
      keys: [...variables.keys()],
      get: (name) => {
        const text = typeof name === 'string' ? variables.get(name) : undefined;
        if (text === undefined || typeof name !== 'string') return undefined;
        const value = known.get(name) ?? this.evaluate(text);
        if (value instanceof Error) throw value;
        known.set(name, value);
        return value;
      },
    };
    this.#scope = new Map<string, CelValue>([...Object.entries(scope), ['variables', lazy]]);
  }

  evaluate(text: string): CelValue | Error {
    const node = nodeOf(text);
    if (node instanceof Error) return node;
    try {
      return this.#evaluator.evaluate(node, this.#scope);
    } catch (error) {
      if (error instanceof EvaluationError || error instanceof CostExceeded) return error;
      throw error;
    }
  }
}

/** Expressions that were used; policies are few, and each is asked again with every write. */
const nodes = new Map<string, Node | Error>();
const NODES_MAX = 10_000;

function nodeOf(text: string): Node | Error {
  const known = nodes.get(text);
  if (known !== undefined) return known;
  const compiled = compileExpression(text, TYPES, 'stored');
  const found = compiled instanceof Error ? compiled : compiled.node;
  if (nodes.size >= NODES_MAX) nodes.clear();
  nodes.set(text, found);
  return found;
}
