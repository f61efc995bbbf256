/** The query parameters of writes: dryRun, fieldValidation, fieldManager (K50, K51, K52). */
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
  unsupportedField,
  type FieldError,
} from '../../machinery/field-error';
import type { ApiRequest } from '../../machinery/api-handler';
import type { JsonObject } from '../../machinery/object';
import { invalid } from '../../machinery/status';

/** What happens to unknown and duplicate fields of a body (K50). */
export type FieldValidation = 'Ignore' | 'Warn' | 'Strict';

/** The options common to all writes. */
export interface WriteOptions {
  readonly isDryRun: boolean;
  readonly fieldValidation: FieldValidation;
  /** The options that the client set, as admission sees them. */
  readonly sent: JsonObject;
}

/** The kind under which errors in a verb's query parameters are reported. */
export type OptionsKind = 'CreateOptions' | 'UpdateOptions' | 'PatchOptions' | 'DeleteOptions';

const DEFAULT_OPTIONS: WriteOptions = { isDryRun: false, fieldValidation: 'Warn', sent: {} };
const FIELD_MANAGER_LENGTH_MAX = 128;
const UNPRINTABLE = /\p{C}/u;
const ALL_UNPRINTABLE = new RegExp(UNPRINTABLE, 'gu');

/** Parses and validates the parameters. Throws one 422 that lists all errors. */
export function parseWriteOptions(
  query: URLSearchParams,
  kind: OptionsKind | 'ApplyOptions',
): WriteOptions {
  if (query.size === 0 && kind !== 'ApplyOptions') return DEFAULT_OPTIONS;
  const errors: FieldError[] = [];
  const dryRun = query.getAll('dryRun');
  errors.push(...dryRunErrors(dryRun));
  const asked = query.get('fieldValidation') ?? '';
  const fieldValidation = FIELD_VALIDATIONS.get(asked);
  if (fieldValidation === undefined) {
    errors.push(unsupportedField('fieldValidation', asked, ['Ignore', 'Strict', 'Warn']));
  }
  const fieldManager = query.get('fieldManager') ?? '';
  if (kind === 'PatchOptions' && query.has('force')) {
    errors.push(forbiddenField('force', 'may not be specified for non-apply patch'));
  }
  if (kind === 'ApplyOptions' && fieldManager === '') {
    errors.push(requiredField('fieldManager', 'is required for apply patch'));
  }
  errors.push(...fieldManagerErrors(fieldManager));
  if (errors.length > 0 || fieldValidation === undefined) {
    throw invalidOptions(kind === 'ApplyOptions' ? 'PatchOptions' : kind, errors);
  }
  const isDryRun = dryRun.length > 0;
  const sent = {
    ...(isDryRun ? { dryRun } : {}),
    ...(fieldManager === '' ? {} : { fieldManager }),
    ...(asked === '' ? {} : { fieldValidation }),
  };
  return { isDryRun, fieldValidation, sent };
}

/** A write's field manager (K54): the `fieldManager` parameter, else the User-Agent's prefix. */
export function fieldManagerOf({ query, headers }: ApiRequest): string {
  const given = query.get('fieldManager') ?? '';
  if (given !== '') return given;
  const program = (headers['user-agent'] ?? '').split('/')[0] ?? '';
  return program.replace(ALL_UNPRINTABLE, '').slice(0, FIELD_MANAGER_LENGTH_MAX);
}

/** Validates `dryRun` values, from the query or from a DELETE body. */
export function dryRunErrors(values: readonly string[]): readonly FieldError[] {
  if (values.every((value) => value === 'All')) return [];
  return [unsupportedField('dryRun', values, ['All'])];
}

/** The 422 error for invalid request options. */
export function invalidOptions(kind: OptionsKind, errors: readonly FieldError[]): Error {
  const causes = errors.map((error) => ({ ...error }));
  return invalid({ group: 'meta.k8s.io', kind }, '', causes);
}

const FIELD_VALIDATIONS: ReadonlyMap<string, FieldValidation> = new Map([
  ['', 'Warn'],
  ['Ignore', 'Ignore'],
  ['Warn', 'Warn'],
  ['Strict', 'Strict'],
]);

function fieldManagerErrors(manager: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  if (Buffer.byteLength(manager) > FIELD_MANAGER_LENGTH_MAX) {
    errors.push(tooLongField('fieldManager', FIELD_MANAGER_LENGTH_MAX));
  }
  if (UNPRINTABLE.test(manager)) {
    errors.push(invalidField('fieldManager', manager, 'should only contain printable characters'));
  }
  return errors;
}
