/** Chooses among the overloads of a function by the values of its arguments, and calls it. */
import { dyn, fullTypeName, type Type } from '../cel-type';
import { allOverloads, type Overload } from '../functions';
import {
  EvaluationError,
  isList,
  kindOf,
  noSuchOverload,
  textCost,
  type CelList,
  type CelValue,
  type Spend,
} from '../values';

/** Functions that cel-go dispatches on their first operand at run time, whatever was checked. */
const DYNAMIC = /^(_.*_|[-!]_|\.?(size|matches)|\.(contains|startsWith|endsWith|sort|flatten))$/;

/** Functions whose time hardly depends on the size of their arguments. */
const GLANCES = /^(\.?size|\.first|\.last|dyn|type|optional\.of.*|\.(starts|ends)With)$/;

/** Returns a function that calls `name`. A sole checked overload is final, unless `DYNAMIC`. */
export function dispatcher(
  name: string,
  checked: readonly Overload[],
): (args: CelList, spend: Spend) => CelValue {
  const isDynamic = DYNAMIC.test(name);
  const fallback = isDynamic || checked.length !== 1 ? allOverloads(name) : [];
  const overloads = [...new Set([...checked, ...fallback])];
  const fits = isDynamic ? hasKind : hasType;
  const workOf = GLANCES.test(name) ? glanceWork : walkWork;
  return (args, spend) => {
    const { run } =
      overloads.find(
        ({ parameters }) =>
          parameters.length === args.length &&
          parameters.every((type, i) => fits(args[i] ?? null, type)),
      ) ?? {};
    if (run === undefined) throw overloadError(name, args, overloads);
    spend(args.reduce<number>((sum, arg) => sum + workOf(arg), 1));
    return (typeof run === 'function' ? run : run.metered(spend))(...(args as never[]));
  };
}

const walkWork = (arg: CelValue): number => (isList(arg) ? arg.length : textCost(arg));
const glanceWork = (arg: CelValue): number => textCost(arg) / 100;

function hasKind(value: CelValue, { name }: Type): boolean {
  return name.length === 1 || name === dyn.name || name === kindOf(value);
}

/** cel-go checks a list's type by its first item. */
function hasType(value: CelValue, type: Type): boolean {
  if (!hasKind(value, type)) return false;
  const [itemType] = type.of;
  const first = isList(value) ? value[0] : undefined;
  return itemType === undefined || first === undefined || hasType(first, itemType);
}

function overloadError(name: string, args: CelList, overloads: readonly Overload[]): Error {
  const bare = name.replace(/^\./, '');
  if (!DYNAMIC.test(name)) {
    const types = args.map((arg) => fullTypeName(kindOf(arg)));
    return new EvaluationError(`no such overload: ${bare}(${types.join(', ')})`);
  }
  const kind = kindOf(args[0] ?? null);
  const isNamed =
    !/^!_|contains|With$/.test(name) &&
    !['string', 'timestamp', 'duration'].includes(kind) &&
    !overloads.some(({ parameters }) => parameters[0]?.name === kind);
  return isNamed ? new EvaluationError(`no such overload: ${bare}`) : noSuchOverload();
}
