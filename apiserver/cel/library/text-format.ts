/** `'%s has %d'.format([a, b])` (cel-go: ext/formatting.go). */
import { fullTypeName } from '../cel-type';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  textCost,
  type CelList,
  type CelValue,
  type Spend,
} from '../values';
import { compare } from '../order';
import { doubleText, fixedText, goQuoted, textOf } from './texts';

interface Verb {
  readonly kinds: readonly string[];
  readonly rule: string;
}

const INTEGERS = ['int', 'uint'];
const SCALARS = [...INTEGERS, 'double', 'bool', 'string', 'bytes', 'timestamp', 'duration'];
const PRINTABLE = [...SCALARS, 'list', 'map', 'type', 'null'];
const HEX: Verb = {
  kinds: [...INTEGERS, 'string', 'bytes'],
  rule: 'only integers, byte buffers, and strings can be formatted as hex',
};

const only = (clause: string, what: string): string =>
  `${clause} clause can only be used on ${what}`;

const VERBS: Readonly<Record<string, Verb>> = {
  s: {
    kinds: PRINTABLE,
    rule: only(
      'string',
      'strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
    ),
  },
  d: { kinds: INTEGERS, rule: only('decimal', 'integers') },
  f: { kinds: ['double', 'string'], rule: only('fixed-point', 'doubles') },
  e: { kinds: ['double', 'string'], rule: only('scientific', 'doubles') },
  b: { kinds: [...INTEGERS, 'bool'], rule: 'only integers and bools can be formatted as binary' },
  o: { kinds: INTEGERS, rule: only('octal', 'integers') },
  x: HEX,
  X: HEX,
};

/** A clause such as `%.2f`. */
export interface Clause extends Verb {
  readonly letter: string;
  readonly precision: number;
}

/** Replaces each clause by what `show` makes of its argument. Throws an {@link EvaluationError}. */
export function replaceClauses<Argument>(
  text: string,
  args: readonly Argument[],
  show: (clause: Clause, argument: Argument) => string,
): string {
  let next = 0;
  return text.replace(
    /%(?:%|(\.\d*)?(.?))/gsu,
    (all, point: string | undefined, letter: string) => {
      if (all === '%%') return '%';
      const argument = args[next++];
      if (argument === undefined) throw new EvaluationError(`index ${next - 1} out of range`);
      if (all === '%') throw new EvaluationError('unexpected end of string');
      const verb = VERBS[letter];
      if (verb !== undefined && point !== '.') {
        return show({ ...verb, letter, precision: Number(point?.slice(1) ?? 6) }, argument);
      }
      const problem =
        point === '.' || letter === ''
          ? 'error while parsing precision'
          : `unrecognized formatting clause "${letter}"`;
      throw new EvaluationError(`could not parse formatting clause: ${problem}`);
    },
  );
}

/** The error for an argument of a kind that its clause does not take. */
export function clauseError({ rule }: Clause, kind: string): EvaluationError {
  return new EvaluationError(`error during formatting: ${rule}, was given ${fullTypeName(kind)}`);
}

/** Replaces the clauses with the arguments. The length of the result counts as work. */
export function formatText(text: string, args: CelList, spend: Spend, times = '×'): string {
  return replaceClauses(text, args, (clause, value) => {
    if (!clause.kinds.includes(kindOf(value))) throw clauseError(clause, kindOf(value));
    const plain = clauseText(clause, isKind(value, 'uint') ? value.value : value, spend);
    const shown = clause.letter === 'e' ? padded(clause, plain.replace('×', times)) : plain;
    spend(5 + shown.length / 10);
    return shown;
  });
}

const RADIXES: Readonly<Record<string, number>> = { b: 2, o: 8, d: 10, x: 16, X: 16 };

function clauseText(clause: Clause, value: CelValue, spend: Spend): string {
  const { letter } = clause;
  if (letter === 's') return isList(value) || isMap(value) ? nested(value, spend) : textOf(value);
  if (letter === 'f' || letter === 'e') return decimalText(clause, value, spend);
  if (typeof value === 'boolean') return value ? '1' : '0';
  const text =
    typeof value === 'bigint'
      ? value.toString(RADIXES[letter])
      : Buffer.from(value instanceof Uint8Array ? value : textOf(value)).toString('hex');
  return letter === 'X' ? text.toUpperCase() : text;
}

/** The work of exact decimal arithmetic on a double, which has up to 1,074 binary places. */
const DECIMAL_WORK = 100;
/** Go's x/text keeps the number of decimals in a byte. */
const PRECISION_MAX = 255;

/** As English writes numbers: `1,234.500000` and `2.718280×10⁰⁰`. */
function decimalText(clause: Clause, value: CelValue, spend: Spend): string {
  if (value === 'NaN' || Number.isNaN(value)) return 'NaN';
  if (value === 'Infinity' || value === Infinity) return '∞';
  if (value === '-Infinity' || value === -Infinity) return '-∞';
  if (typeof value !== 'number') throw clauseError(clause, kindOf(value));
  spend(DECIMAL_WORK);
  if (clause.letter === 'f') {
    // Adding zero drops the sign of a negative zero.
    const text = fixedText(value + 0, Math.min(PRECISION_MAX, clause.precision));
    return text.replace(/\d+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, ','));
  }
  const [digits = '', power = ''] = value.toExponential(6).split('e');
  const exponent = power.replace(/^\+/, '').replace(/^(-?)(\d)$/, '$10$2');
  const raised = exponent.replace(/./g, (each) => '⁰¹²³⁴⁵⁶⁷⁸⁹'[Number(each)] ?? '⁻');
  return `${digits}×10${raised}`;
}

/** cel-go passes the precision of `%e` on as a width. */
function padded({ precision }: Clause, text: string): string {
  return text.padStart(Math.min(PRECISION_MAX, precision));
}

/** A value inside of another one, as an expression would write it. */
function nested(value: CelValue, spend: Spend): string {
  spend(1 + textCost(value));
  const kind = kindOf(value);
  if (!PRINTABLE.includes(kind)) throw unprintable(fullTypeName(kind));
  if (isList(value)) return `[${value.map((item) => nested(item, spend)).join(', ')}]`;
  if (isMap(value)) {
    const entries = value.keys
      .map((key) => [keyText(key, spend), nested(value.get(key) ?? null, spend)] as const)
      .sort(([a], [b]) => compare(a, b) ?? 0);
    return `{${entries.map((entry) => entry.join(':')).join(', ')}}`;
  }
  if (typeof value === 'number') {
    spend(DECIMAL_WORK);
    return Number.isFinite(value) ? fixedText(value, 6) : goQuoted(doubleText(value));
  }
  const text = textOf(value);
  if (kind === 'string') return goQuoted(text);
  if (kind === 'bytes') return `b${goQuoted(text)}`;
  return kind === 'timestamp' || kind === 'duration' ? `${kind}(${goQuoted(text)})` : text;
}

function keyText(key: CelValue, spend: Spend): string {
  if ([...INTEGERS, 'string', 'bool'].includes(kindOf(key))) return nested(key, spend);
  throw unprintable(`map key of type ${fullTypeName(kindOf(key))}`);
}

function unprintable(what: string): EvaluationError {
  return new EvaluationError(`error during formatting: no formatting function for ${what}`);
}
