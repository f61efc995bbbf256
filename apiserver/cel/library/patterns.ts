/** Regular expressions, in RE2's syntax (k8s: apiserver/pkg/cel/library/regex.go). */
import type { SpendSteps } from '../../machinery/pattern-program';
import { compilePattern, type CompiledPattern } from '../../machinery/re2';
import { EvaluationError, type Library, type Spend } from '../values';

type Compiled = CompiledPattern & { readonly kind: 'compiled' };

function patternOf(text: string, spend: SpendSteps, prefix = ''): Compiled {
  const compiled = compilePattern(text, spend);
  if (compiled.kind === 'compiled') return compiled;
  throw new EvaluationError(prefix + compiled.message);
}

/** cel-go: scanning a string costs a tenth of its length. */
function stepsOf(spend: Spend): SpendSteps {
  return (steps) => {
    spend(steps / 10);
  };
}

function matches(spend: Spend): (text: string, pattern: string) => boolean {
  const steps = stepsOf(spend);
  return (text, pattern) => patternOf(pattern, steps).matches(text, steps);
}

function findAll(spend: Spend): (text: string, pattern: string, limit?: bigint) => Texts {
  const steps = stepsOf(spend);
  return (text, pattern, limit = -1n) =>
    patternOf(pattern, steps, 'Illegal regex: ').find(
      text,
      limit < 0n ? Infinity : Number(limit),
      steps,
    );
}

type Texts = readonly string[];

/** The functions that match and search with a pattern. */
export const patternFunctions: Library = {
  'matches(string, string): bool': { metered: matches },
  'string.matches(string): bool': { metered: matches },
  'string.find(string): string': {
    metered: (spend) => (text: string, pattern: string) =>
      findAll(spend)(text, pattern, 1n)[0] ?? '',
  },
  'string.findAll(string): list<string>': { metered: findAll },
  'string.findAll(string, int): list<string>': { metered: findAll },
};
