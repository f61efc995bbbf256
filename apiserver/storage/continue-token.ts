/**
 * Continue tokens (K12): the base64url of a revision and the next page's start. They need no server
 * state, so any API server on the same store accepts them. `start` is relative to the list's
 * prefix, and a token that would escape the prefix is rejected.
 */
import { isJsonArray, isJsonObject, parseJsonText, stringifyJson } from '../machinery/json';
import { JsonNumber, type Json } from '../machinery/object';
import { badRequest, type ApiError } from '../machinery/status';

const VERSION = 'meta.k8s.io/v1';

export interface ContinuePosition {
  /** The revision of the list's first page; -1 means the newest (K13). */
  readonly revision: number;
  /** The first path wanted, relative to the list's prefix. */
  readonly start: string;
}

export function encodeContinueToken({ revision, start }: ContinuePosition): string {
  return Buffer.from(JSON.stringify({ v: VERSION, rv: revision, start })).toString('base64url');
}

/** The position after `path` of a list over `prefix`. */
export function continueAfter(revision: number, path: string, prefix: string): string {
  return encodeContinueToken({ revision, start: `${path.slice(prefix.length)}\0` });
}

/** A token for the same position at the newest revision (K13). */
export function atNewestRevision({ start }: ContinuePosition): string {
  return encodeContinueToken({ revision: -1, start });
}

function refused(why: string): ApiError {
  return badRequest(`invalid continue token: continue key is not valid${why}`);
}

/** Buffer skips what is not base64, whereas Go skips only line breaks. */
function checkBase64(token: string): void {
  const isCut = token.replace(/[\r\n]/g, '').length % 4 === 1;
  const at = /[^\w\r\n-]/.exec(token)?.index ?? (isCut ? token.length - 1 : undefined);
  if (at !== undefined) throw refused(`: illegal base64 data at input byte ${at}`);
}

/** The error of Go's decoder, whose texts reach clients. */
function wrongType(value: Json, target: string): ApiError {
  const isNumber = typeof value === 'number' || value instanceof JsonNumber;
  const type = isNumber ? 'number' : isJsonArray(value) ? 'array' : typeof value;
  const digits = isNumber && target.endsWith('int64') ? ` ${stringifyJson(value)}` : '';
  return refused(
    `: json: cannot unmarshal ${type.replace('boolean', 'bool')}${digits} into Go ${target}`,
  );
}

function parse(token: string): { readonly v: string; readonly rv: number; readonly start: string } {
  checkBase64(token);
  const result = parseJsonText(Buffer.from(token, 'base64url').toString());
  if (result.kind === 'invalid') throw refused(`: ${result.message}`);
  const value = result.value ?? {};
  if (!isJsonObject(value)) throw wrongType(value, 'value of type storage.continueToken');
  const v = value['v'] ?? '';
  const rv = value['rv'] ?? 0;
  const start = value['start'] ?? '';
  const field = 'struct field continueToken';
  if (typeof v !== 'string') throw wrongType(v, `${field}.v of type string`);
  if (typeof rv !== 'number' || !Number.isSafeInteger(rv))
    throw wrongType(rv, `${field}.rv of type int64`);
  if (typeof start !== 'string') throw wrongType(start, `${field}.start of type string`);
  return { v, rv, start };
}

/** Reads a token a client sent; throws the 400s of K12. */
export function decodeContinueToken(token: string): ContinuePosition {
  const { v, rv, start } = parse(token);
  if (v !== VERSION) throw refused(`: server does not recognize this encoded version ${v}`);
  if (rv === 0) throw refused(`: incorrect encoded start resourceVersion (version ${VERSION})`);
  if (start === '') throw refused(`: encoded start key empty (version ${VERSION})`);
  if (!isClean(start)) throw refused(`: ${start}`);
  return { revision: Math.max(rv, -1), start };
}

/** Whether cleaning the path would leave it as it is: no `..`, no `.`, no empty part. */
function isClean(start: string): boolean {
  const relative = start.startsWith('/') ? start.slice(1) : start;
  return (
    relative === '' ||
    relative.split('/').every((part) => part !== '' && part !== '.' && part !== '..')
  );
}
