/**
 * Checks of strings and numbers, and of the type of any value. k8s: kube-openapi/pkg/validation.
 */
import { isJsonArray } from '../../../machinery/json';
import { JsonNumber, type Json } from '../../../machinery/object';
import { compilePattern, StepsExceeded, type CompiledPattern } from '../../../machinery/re2';
import type { StructuralSchema } from '../../../schema';
import {
  addFactorFault,
  addFault,
  addTooLong,
  addTooShort,
  addTypeFault,
  addWithoutField,
  UndecidedPattern,
  type Findings,
  type Place,
} from './faults';
import { usedFormat } from './formats';
import { formatOf } from '../../../machinery/text-formats';

/** A value's OpenAPI type, and the format of its Go type. */
interface Kind {
  readonly type: string;
  readonly format: string;
}

/** Adds an error if the value is not of the schema's type. */
export function checkType(
  schema: StructuralSchema,
  value: Json,
  place: Place,
  findings: Findings,
): void {
  const types = typesOf(schema);
  const format = usedFormat(schema, findings.ignoredFormats);
  if (types.length === 0 && format === '') return;
  const kind = kindOf(value);
  if (value === null) {
    const wanted = types.join(',');
    if (types.length > 0 && schema.nullable !== true) {
      addTypeFault(findings, place, { wanted, found: 'null' });
    } else findings.checks++;
    return;
  }
  const isNumber = kind.type === 'integer' || kind.type === 'number';
  const isFitting =
    types.includes(kind.type) ||
    (isNumber && types.includes('number')) ||
    (isWhole(value) && types.includes('integer'));
  const isTextual = typeof value === 'string' || isJsonArray(value);
  if (format !== '' && !isTextual && !isFitting) {
    addTypeFault(findings, place, { wanted: format, found: kind.format });
  } else if (!isFitting && !(format !== '' && isTextual && !hasNumbers(types))) {
    addTypeFault(findings, place, { wanted: types.join(','), found: kind.type });
  } else findings.checks++;
}

/** Checks the lengths and the pattern, reporting only the first failure, and then the format. */
export function checkText(
  schema: StructuralSchema,
  text: string,
  place: Place,
  findings: Findings,
): void {
  const { maxLength, minLength, pattern = '' } = schema;
  if (maxLength !== undefined && lengthOf(text) > maxLength) {
    addTooLong(findings, place, maxLength);
  } else if (minLength !== undefined && lengthOf(text) < minLength) {
    addTooShort(findings, place, text, minLength);
  } else if (pattern !== '') checkPattern({ schema, pattern }, text, place, findings);
  const format = usedFormat(schema, findings.ignoredFormats);
  const isFormatted = format === '' ? undefined : formatOf(format);
  if (isFormatted === undefined) return;
  findings.checks++;
  if (!isFormatted(text)) addTypeFault(findings, place, { wanted: format, found: text });
}

/** Compiled on first use, and cached for the lifetime of the schema. */
const patterns = new WeakMap<StructuralSchema, CompiledPattern>();

function checkPattern(
  { schema, pattern }: { readonly schema: StructuralSchema; readonly pattern: string },
  text: string,
  place: Place,
  findings: Findings,
): void {
  try {
    const compiled = patterns.get(schema) ?? compilePattern(pattern, findings.spend);
    patterns.set(schema, compiled);
    if (compiled.kind === 'invalid') {
      const shown = `${pattern}, but pattern is invalid: ${compiled.message}`;
      addFault(findings, place, text, `should match '${shown}'`);
    } else if (!compiled.matches(text, findings.spend)) {
      addFault(findings, place, text, `should match '${pattern}'`);
    }
  } catch (error) {
    if (!(error instanceof StepsExceeded)) throw error;
    throw new UndecidedPattern(place, pattern);
  }
}

/** Checks the format's range, `multipleOf` and the bounds. */
export function checkNumber(
  schema: StructuralSchema,
  value: number | JsonNumber,
  place: Place,
  findings: Findings,
): void {
  findings.checks++;
  const number = value instanceof JsonNumber ? Number(value.text) : value;
  if (!isInt32(number) && usedFormat(schema, findings.ignoredFormats) === 'int32') {
    const text = `Checked value must be of type integer with format int32 in ${place.name}`;
    addWithoutField(findings, place.prefix, () => text);
  }
  // Kubernetes truncates these for an integer, and so lets 0 pass a minimum of 0.5.
  const { multipleOf, minimum, maximum } = schema;
  const { exclusiveMaximum = false, exclusiveMinimum = false } = schema;
  if (multipleOf !== undefined && multipleOf <= 0) {
    addFactorFault(findings, place, multipleOf);
  } else if (multipleOf !== undefined && !isMultiple(number, multipleOf)) {
    addFault(findings, place, value, `should be a multiple of ${String(multipleOf)}`);
  }
  if (minimum !== undefined && (exclusiveMinimum ? number <= minimum : number < minimum)) {
    const relation = exclusiveMinimum ? 'greater than' : 'greater than or equal to';
    addFault(findings, place, value, `should be ${relation} ${String(minimum)}`);
  }
  if (maximum !== undefined && (exclusiveMaximum ? number >= maximum : number > maximum)) {
    const relation = exclusiveMaximum ? 'less than' : 'less than or equal to';
    addFault(findings, place, value, `should be ${relation} ${String(maximum)}`);
  }
}

function typesOf({
  type,
  'x-kubernetes-int-or-string': isIntOrString,
}: StructuralSchema): string[] {
  if (isIntOrString === true) return ['integer', 'string'];
  return type === undefined ? [] : [type];
}

function kindOf(value: Json): Kind {
  if (value instanceof JsonNumber) return { type: 'integer', format: 'int64' };
  if (typeof value === 'number') {
    return isWhole(value)
      ? { type: 'integer', format: 'int64' }
      : { type: 'number', format: 'float64' };
  }
  if (typeof value === 'string') return { type: 'string', format: '' };
  if (typeof value === 'boolean') return { type: 'boolean', format: '' };
  return { type: isJsonArray(value) ? 'array' : 'object', format: '' };
}

function hasNumbers(types: readonly string[]): boolean {
  return types.includes('number') || types.includes('integer');
}

function isWhole(value: Json): boolean {
  return value instanceof JsonNumber || Number.isSafeInteger(value);
}

function isInt32(value: number): boolean {
  return value === (value | 0);
}

/** Fractions are compared as in kube-openapi, whose doubles are as inexact as ours. */
function isMultiple(value: number, factor: number): boolean {
  if (Number.isInteger(value) && Number.isInteger(factor)) return value % factor === 0;
  const quotient = value / factor;
  return Math.abs(quotient - Math.round(quotient)) <= 1e-9 * Math.max(1, Math.abs(quotient));
}

/** The length in code points. */
function lengthOf(text: string): number {
  let length = text.length;
  for (const pair of text.matchAll(/[\ud800-\udbff][\udc00-\udfff]/g)) length -= pair.length;
  return length;
}
