/**
 * The values of YAML scalars in Kubernetes, whose parser (go-yaml v2) follows no standard schema:
 * booleans are YAML 1.1's, integers are Go's, and dates and base-60 numbers stay strings.
 */
import { YamlError } from './error';

/** A resolved scalar. Integers are bigints and floats are numbers. */
export type ScalarValue = string | boolean | bigint | number | null;

const STANDARD_TAG = 'tag:yaml.org,2002:';

const KEYWORDS: ReadonlyMap<string, ScalarValue> = new Map([
  ...spellings(true, 'y Y yes Yes YES on On ON true True TRUE'),
  ...spellings(false, 'n N no No NO off Off OFF false False FALSE'),
  ...spellings(null, '~ null Null NULL'),
  ...spellings(NaN, '.nan .NaN .NAN'),
  ...spellings(Infinity, '.inf .Inf .INF +.inf +.Inf +.INF'),
  ...spellings(-Infinity, '-.inf -.Inf -.INF'),
  ['', null],
]);

/** The lengths cover 64 bits, and keep `BigInt` from spending seconds on a huge literal. */
const INTEGER = /^([-+]?)(0x[\da-f]{1,64}|0o?[0-7]{1,64}|0b[01]{1,64}|0|[1-9]\d{0,19})$/i;
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i;

function spellings(value: ScalarValue, words: string): (readonly [string, ScalarValue])[] {
  return words.split(' ').map((word) => [word, value]);
}

/** Resolves a scalar that has neither quotes nor a tag. */
export function resolvePlain(text: string): ScalarValue {
  const keyword = KEYWORDS.get(text);
  if (keyword !== undefined) return keyword;
  if (!/^([-+\d]|\.\d)/.test(text)) return text;
  const digits = text.replaceAll('_', '');
  const integer = parseInteger(digits);
  if (integer !== undefined) return integer;
  return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text;
}

/** Resolves a scalar with an explicit tag. One with an unknown tag is a string. */
export function resolveTagged(tag: string, text: string): ScalarValue {
  const wanted = tag.startsWith(STANDARD_TAG) ? tag.slice(STANDARD_TAG.length) : 'str';
  if (wanted === 'binary') return decodeBinary(text);
  if (!['null', 'bool', 'int', 'float'].includes(wanted)) return text;
  const value = resolvePlain(text);
  const found = typeName(value);
  if (found === wanted) return value;
  if (found === 'int' && wanted === 'float') return Number(value);
  throw new YamlError(`cannot decode a !!${found} as a !!${wanted}`);
}

/** Returns the JSON field name for a map key: `on` is "true", `010` is "8", `1.10` is "1.1". */
export function keyName(key: ScalarValue): string {
  if (key === null) throw new YamlError('a map key is null; put it in quotes');
  return typeof key === 'number' ? formatFloat32(Math.fround(key)) : String(key);
}

function parseInteger(text: string): bigint | undefined {
  const [, sign, digits] = INTEGER.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const magnitude = BigInt(digits.replace(/^0(?=\d)/, '0o'));
  const value = sign === '-' ? -magnitude : magnitude;
  return value >= -(2n ** 63n) && value < 2n ** 64n ? value : undefined;
}

function typeName(value: ScalarValue): string {
  if (value === null) return 'null';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'bigint') return 'int';
  return typeof value === 'number' ? 'float' : 'str';
}

function decodeBinary(text: string): string {
  const base64 = text.replaceAll('\n', '');
  if (base64.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(base64)) {
    throw new YamlError('!!binary value contains invalid base64 data');
  }
  return Buffer.from(base64, 'base64').toString('utf8');
}

/** Go's `%g` with the fewest digits that identify a float32. */
function formatFloat32(value: number): string {
  if (Number.isNaN(value)) return '.nan';
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf';
  let precision = 1;
  while (Math.fround(Number(value.toPrecision(precision))) !== value) precision++;
  const shortest = Number(value.toPrecision(precision));
  const size = Math.abs(shortest);
  if (size === 0 || (size >= 1e-4 && size < 1e6)) return String(shortest);
  return shortest.toExponential().replace(/(?<=e[-+])\d$/, '0$&');
}
