/**
 * `keelson-settings.json`: the flags that a data directory remembers from one start to the next.
 *
 *   { "flags": { "backup-dir": "/mnt/backups" }, "origin": { "path": "/srv/data" } }
 *
 * A flag has its name and its value as on the command line. Whatever this release does not know is
 * kept, since a later one may have written it.
 */
import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../base/arguments/check-fields';
import { isTypoOf } from '../../base/arguments/typos';
import { hexDigest } from '../../base/digest';
import { JsonParser } from '../../base/encoding/json-parser';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { readOptionalBytes, writePrivateFile } from './data-directory';

export const SETTINGS_FILE = 'keelson-settings.json';

/** By name, without the dashes. */
export type StoredFlags = Readonly<Record<string, unknown>>;

interface SettingsFile {
  readonly flags: StoredFlags;
  /** The directory in which backups were first scheduled. */
  readonly origin?: { readonly path?: unknown } | null;
}

/** What a data directory remembers. */
export interface StoredSettings {
  readonly flags: StoredFlags;
  /** The file's other top-level keys. */
  readonly others: readonly string[];
  /** Set for a copy whose original still exists. It differs for each copy. */
  readonly copyId?: string;
}

/** Stores a start's flags in the locked data directory. Returns what undoes that if it fails. */
export type RememberSettings = (warn: (line: string) => void) => () => void;

/** A missing directory or file has no flags. */
export function readStoredSettings(dataDir: string): StoredSettings {
  const { flags, origin, ...rest } = readSettingsFile(dataDir);
  const others = Object.keys(rest);
  if (!hasOriginalAt(origin?.path, dataDir)) return { flags, others };
  return { flags, others, copyId: hexDigest('sha256', realpathSync(dataDir)).slice(0, 16) };
}

/** A directory that was moved, or put in its original's place, has none. */
function hasOriginalAt(path: unknown, dataDir: string): boolean {
  if (typeof path !== 'string' || !existsSync(join(path, SETTINGS_FILE))) return false;
  const there = statSync(path, { bigint: true });
  const here = statSync(dataDir, { bigint: true });
  return there.dev !== here.dev || there.ino !== here.ino;
}

/**
 * The value of a flag, if it is stored. A user may have edited the file, so this throws for a
 * misspelled name, and for a value that `parse` returns undefined for.
 */
export function readFlag<T>(
  dataDir: string,
  flags: StoredFlags,
  name: string,
  parse: (value: unknown) => T | undefined,
): T | undefined {
  const typo = Object.keys(flags).find((each) => each !== name && isTypoOf(each, name));
  if (typo !== undefined) throw invalidSettings(dataDir, `"${typo}" should be "${name}"`);
  if (flags[name] === undefined) return undefined;
  const parsed = parse(flags[name]);
  if (parsed === undefined) throw invalidSettings(dataDir, `bad value of "${name}"`);
  return parsed;
}

/** Sets flags, and removes those that are undefined. Writes nothing if that changes none. */
export function storeFlags(dataDir: string, changes: StoredFlags): void {
  const before = readSettingsFile(dataDir);
  const isSame = ([name, value]: [string, unknown]): boolean =>
    isDeepStrictEqual(before.flags[name], value);
  // Also if a user has put the schedule into the file.
  const hasBackups = changes['backup-dir'] !== undefined;
  const { origin = hasBackups ? { path: realpathSync(dataDir) } : undefined } = before;
  if (origin === before.origin && Object.entries(changes).every(isSame)) return;
  const after = { ...before, flags: { ...before.flags, ...changes }, origin };
  writePrivateFile(join(dataDir, SETTINGS_FILE), `${JSON.stringify(after, undefined, 2)}\n`);
}

/** The error for a file that cannot be used. Ignoring it would drop its settings without a word. */
export function invalidSettings(dataDir: string, reason: string): CommandError {
  return new CommandError(
    `${join(dataDir, SETTINGS_FILE)} is invalid (${reason}). Correct it, or delete it and pass ` +
      'its flags again.',
  );
}

function readSettingsFile(dataDir: string): SettingsFile {
  const path = join(dataDir, SETTINGS_FILE);
  const bytes = readOptionalBytes(path);
  if (bytes === undefined) {
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return { flags: {} };
    throw invalidSettings(dataDir, 'it is a link to a file that is missing');
  }
  let value: unknown;
  try {
    const text = decodeTextFile(bytes);
    value = JSON.parse(text);
    rejectRepeatedKey(text);
  } catch (error) {
    throw invalidSettings(dataDir, (error as Error).message);
  }
  const { flags } = (value ?? {}) as Partial<Record<keyof SettingsFile, unknown>>;
  if (!isRecord(flags)) throw invalidSettings(dataDir, 'expected { "flags": { NAME: VALUE } }');
  return value as SettingsFile;
}

/** `JSON.parse` would silently keep the last value. */
function rejectRepeatedKey(text: string): void {
  const parser = new JsonParser(text);
  parser.parse();
  const [repeated] = parser.duplicateFields;
  if (repeated !== undefined) throw new Error(`${JSON.stringify(repeated)} occurs twice`);
}
