/** Generated CEL expressions whose outcomes may differ, each with its reason. */
import type { Evaluation } from './batch';
import type { Site } from './generator';

interface Compared {
  readonly site: Site;
  readonly expression: string;
  readonly keelson: Evaluation | undefined;
  readonly reference: Evaluation | undefined;
}

interface Allowance {
  readonly reason: string;
  readonly expression?: RegExp;
  /** Each matches `kind: text` of the outcome. */
  readonly keelson: RegExp;
  readonly reference: RegExp;
}

const ALLOWED: readonly Allowance[] = [
  {
    reason: 'kube-apiserver panics while it compiles the expression; keelson rejects it',
    keelson: /^rejected: .*(optional_type\(dyn\)|unhashable)/s,
    reference: /^failure: 500/,
  },
  {
    reason: 'has() of a conditional takes cel-go below a cost of zero, which wraps around',
    expression: /has\(.* \? /s,
    keelson: /^(value|error)/,
    reference: /^failure: 422 .*running out of cost budget/s,
  },
  {
    reason: 'cel-go hides the error of a failed conversion in an optional; keelson reports it',
    // Only a branch or a macro's variable converts an optional without using its value.
    expression: / \? .*optional\.|optional\..* \? |\.opt(Flat)?Map\(|optional\..*\.\w+\(\w+, /s,
    keelson: /^error: .*unsupported conversion to ref\.Val: (ip|cidr|url|quantity|semver)\b/s,
    reference: /^value/,
  },
  {
    reason: "kube-apiserver cannot read a time or bytes that + has appended to an object's list",
    expression: /self\.\w+ \+ /i,
    keelson: /^value/,
    reference: /^error: .*invalid data, expected string, got (time\.|\[\]uint8)/s,
  },
];

/** Why a difference is allowed; undefined if it is not. */
export function allowanceFor({ expression, keelson, reference }: Compared): string | undefined {
  const textOf = (outcome: Evaluation | undefined): string => `${outcome?.kind}: ${outcome?.text}`;
  return ALLOWED.find(
    (entry) =>
      (entry.expression?.test(expression) ?? true) &&
      entry.keelson.test(textOf(keelson)) &&
      entry.reference.test(textOf(reference)),
  )?.reason;
}
