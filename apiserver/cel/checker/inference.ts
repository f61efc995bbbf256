/** The state of one type check, and the steps that all kinds of nodes share. */
import { dyn, errorType, isSameType, typeText, type Type } from '../cel-type';
import { allOverloads, declaredOverloads, type Overload } from '../functions';
import type { Node, Problem } from '../syntax';
import { Unifier } from './unifier';

/** The types of names. */
export type TypeScope = ReadonlyMap<string, Type>;

/** Collects problems instead of stopping at the first, as cel-go does. */
export class Inference extends Unifier {
  readonly problems: Problem[] = [];
  /** Whether a name or function is missing, so that the expression cannot run at all. */
  hasUndeclared = false;

  /** Records a problem, and returns the type of the part that has it. */
  report(message: string, { start }: Node): Type {
    this.problems.push({ message, at: start });
    return errorType;
  }

  undeclared(name: string, node: Node): Type {
    this.hasUndeclared = true;
    return this.report(`undeclared reference to '${name}'`, node);
  }

  mismatch(wanted: Type, given: Type, node: Node): void {
    this.report(`expected type '${this.text(wanted)}' but found '${this.text(given)}'`, node);
  }

  expect(wanted: Type, given: Type, node: Node): void {
    if (!this.unify([given], [wanted])) this.mismatch(wanted, given, node);
  }

  text(type: Type): string {
    return typeText(this.resolve(type, dyn));
  }

  /** The result of a call, which is `dyn` if several overloads fit and disagree about it. */
  call(name: string, args: readonly Type[], node: Node, matches: Overload[] = []): Type {
    let type: Type | undefined;
    for (const overload of declaredOverloads(name)) {
      const [result = dyn, ...wanted] = this.instantiate([overload.result, ...overload.parameters]);
      if (!this.unify(args, wanted)) continue;
      matches.push(overload);
      const found = this.resolve(result);
      type = type === undefined || isSameType(type, found) ? found : dyn;
    }
    if (type !== undefined) return type;
    const bare = name.replace(/^\./, '');
    if (allOverloads(name).length === 0) return this.undeclared(bare, node);
    const texts = args.map((each) => this.text(each));
    const receiver = bare === name ? '' : `${texts.shift() ?? ''}.`;
    const signature = `${receiver}(${texts.join(', ')})`;
    return this.report(`found no matching overload for '${bare}' applied to '${signature}'`, node);
  }
}
