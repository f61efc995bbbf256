/** A setting's value in `keelson-settings.json`, which is read by the parser of its flag. */
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { isRecord } from '../../../base/arguments/check-fields';
import { formatToggles, type Setting } from '../../../base/arguments/settings';
import { localPath } from '../parsers';
import { flagsOf } from '../setting-flags';

const REPEATABLE: readonly Setting['kind'][] = ['files', 'texts', 'list', 'selection', 'toggles'];

/** The form in which the file holds the value of a flag. */
export function toStored({ kind }: Setting, value: unknown): unknown {
  if (kind === 'file') return wholePath('.', String(value));
  return kind === 'interval' ? `${String(value)}ms` : value;
}

/** Throws an `InvalidArgumentError` for a value that the flag would reject. */
export function fromStored(setting: Setting, stored: unknown, dataDir: string): unknown {
  const { kind } = setting;
  if ((kind === 'switch' || kind === 'selection') && typeof stored === 'boolean') return stored;
  if (kind === 'switch') throw new InvalidArgumentError('Must be true or false, without quotes.');
  if (kind === 'file') {
    if (typeof stored === 'string' && stored !== '') return wholePath(dataDir, localPath(stored));
    throw new InvalidArgumentError('Must be a path.');
  }
  const [option] = flagsOf({ setting } as Parameters<typeof flagsOf>[0]);
  const parse = option?.parseArg?.bind(option) ?? ((text: string) => text);
  return textsOf(setting, stored).reduce<unknown>((before, text) => parse(text, before), undefined);
}

/** What would follow the flag, once for each use. */
function textsOf({ kind }: Setting, stored: unknown): readonly string[] {
  if (kind === 'toggles' && isRecord(stored)) return [formatToggles(stored)];
  if (!REPEATABLE.includes(kind)) {
    if (['string', 'number', 'boolean'].includes(typeof stored)) return [String(stored)];
    throw new InvalidArgumentError('Must be a single value.');
  }
  const texts: unknown[] = [stored].flat();
  if (!texts.every((text) => typeof text === 'string')) {
    throw new InvalidArgumentError('Must be a string or an array of strings.');
  }
  // An empty selection selects nothing, while an absent one selects everything.
  return kind === 'selection' && texts.length === 0 ? [''] : texts;
}

/** `-` names a standard stream. */
function wholePath(base: string, path: string): string {
  return path === '-' ? path : resolve(base, path);
}
