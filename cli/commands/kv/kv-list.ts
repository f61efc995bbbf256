/**
 * What `keelson kv list` prints: keys and values of one revision, in key order or sorted, or only
 * their number; and how keys and values are shown by all `keelson kv` commands.
 */
import { isUtf8 } from 'node:buffer';
import { fromUtf8, keyAfter } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KeyRange, KeyValue, Kv, ListResult, Revision, Selection } from '../../../store';
import { CommandError } from '../../../base/failure';
import { keyText } from '../../output/print';

/** Flags about reading a range. */
export interface ListFlags {
  readonly output: 'json' | 'text';
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly revision?: number;
  readonly limit?: number;
  readonly sortBy?: NonNullable<Selection['sortBy']>;
  readonly order?: NonNullable<Selection['order']>;
  readonly serializable?: boolean;
}

/** The calls of the store that a list needs. */
type Source = Pick<Kv, 'list' | 'count'>;

/** Takes the lines, as the functions of `print.ts` do. */
interface Output {
  readonly print: (line: string) => void;
  readonly printValue: (value: Uint8Array | string) => void;
}

const PAGE = 1_000;

/** Prints a range, a line at a time. */
export async function printList(
  source: Source,
  range: KeyRange,
  flags: ListFlags,
  { print, printValue }: Output,
): Promise<void> {
  const isJson = flags.output === 'json';
  if (flags.countOnly === true) {
    const { revision, count } = await source.count(range, readOptions(flags));
    print(isJson ? JSON.stringify({ revision, count }) : String(count));
    return;
  }
  const keysOnly = flags.keysOnly === true;
  const shown: unknown[] = [];
  const take = (keyValue: KeyValue): void => {
    if (isJson) {
      shown.push(jsonOf(keyValue, keysOnly));
      return;
    }
    printValue(keyText(keyValue.key));
    if (!keysOnly) printValue(keyValue.value);
  };
  const isSorted = flags.sortBy !== undefined || flags.order !== undefined;
  const read = isSorted ? readSorted : readPages;
  const { revision, more } = await read(source, range, flags, take);
  if (isJson) print(JSON.stringify({ revision, keyValues: shown, more }));
}

/** Reads a range that the store sorts. That is a single response, which has no next page. */
async function readSorted(
  source: Source,
  range: KeyRange,
  flags: ListFlags,
  take: (keyValue: KeyValue) => void,
): Promise<{ readonly revision: Revision; readonly more: boolean }> {
  const { sortBy = 'key', order = 'ascending', limit = 0, keysOnly = false } = flags;
  const options = { ...readOptions(flags), keysOnly, limit, selection: { sortBy, order } };
  const { revision, keyValues, more } = await source.list(range, options);
  if (more && (limit === 0 || keyValues.length < limit)) {
    throw new CommandError(
      `Sorted response too large: only ${keyValues.length} keys fit. Use a --limit of at most ` +
        `${keyValues.length}, a longer prefix, or --keys-only.`,
    );
  }
  keyValues.forEach(take);
  return { revision: options.revision ?? revision, more };
}

/** Reads page after page at the revision of the first, so that all of it is one state. */
async function readPages(
  source: Source,
  range: KeyRange,
  flags: ListFlags,
  take: (keyValue: KeyValue) => void,
): Promise<{ readonly revision: Revision; readonly more: boolean }> {
  let left = flags.limit ?? Infinity;
  let start = range.start;
  let options = readOptions(flags);
  for (;;) {
    const page: ListResult = await source.list(
      { start, end: range.end },
      { ...options, keysOnly: flags.keysOnly === true, limit: Math.min(left, PAGE) },
    );
    page.keyValues.forEach(take);
    left -= page.keyValues.length;
    const last = page.keyValues.at(-1);
    if (!page.more || left <= 0 || last === undefined) {
      return { revision: options.revision ?? page.revision, more: page.more };
    }
    options = { ...options, revision: options.revision ?? page.revision };
    start = keyAfter(last.key);
  }
}

/** What all reads of a command have in common. */
export function readOptions(flags: ListFlags): {
  readonly revision?: Revision;
  readonly serializable?: boolean;
} {
  return {
    ...(flags.revision === undefined ? {} : { revision: flags.revision as Revision }),
    ...(flags.serializable === true ? { serializable: true } : {}),
  };
}

/** A pair for `-o json`. */
export function jsonOf(keyValue: KeyValue, keysOnly: boolean): Readonly<Record<string, unknown>> {
  const { createRevision, modRevision, version, leaseId } = keyValue;
  return {
    ...bytesField('key', keyValue.key),
    ...(keysOnly ? {} : bytesField('value', keyValue.value)),
    createRevision,
    modRevision,
    version,
    ...(leaseId === NO_ID ? {} : { leaseId }),
  };
}

/** A JSON field: `name` if the bytes are UTF-8, otherwise `nameBase64`. */
function bytesField(name: string, bytes: Uint8Array): Readonly<Record<string, string>> {
  return isUtf8(bytes)
    ? { [name]: fromUtf8(bytes) }
    : { [`${name}Base64`]: Buffer.from(bytes).toString('base64') };
}
