/** The settings of one start of `up` or `serve`: its flags, over those in the data directory. */
import { join, resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import {
  argumentsOf,
  flagName,
  type GivenOptions,
  type Settings,
} from '../../../base/arguments/settings';
import { isTypoOf, nearestName } from '../../../base/arguments/typos';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError, describeFailure } from '../../../base/failure';
import type { FORGET_SETTINGS } from '../../../setup/settings/cluster-settings';
import {
  invalidSettings,
  readStoredSettings,
  SETTINGS_FILE,
  storeFlags,
  type RememberSettings,
  type StoredFlags,
} from '../../../setup/data-dir/settings-file';
import { API_SETTINGS, FILE_SETTINGS } from '../../../setup/settings/settings';
import { isPartOfData, isRemembered, lostProtection } from './rules';
import { fromStored, toStored } from './stored-values';

type Values = Readonly<Record<string, unknown>>;
type Flags = GivenOptions<typeof FORGET_SETTINGS> & {
  readonly dataDir: string;
  readonly apiservers: number;
};

/** What is in force for one run. */
export interface SettingsPlan<Options> {
  readonly options: Options;
  /** Lines for the user. */
  readonly summary: readonly string[];
  readonly warnings: readonly string[];
  /** Runs `check` on the options. Its error names the stored ones, which the user did not type. */
  check(check: (options: Options) => void): void;
  readonly remember: RememberSettings;
}

const BACKUP_FLAGS = ['backup-dir', 'backup-interval', 'backup-keep'];

/**
 * Changes nothing. `isGiven` tells a flag from its default. Throws a `CommandError` for flags that
 * conflict, or an invalid file.
 */
export function planSettings<Options extends Flags>(
  table: Settings,
  flags: Options,
  isGiven: (name: string) => boolean,
): SettingsPlan<Options> {
  const { dataDir } = flags;
  const file = join(resolve(dataDir), SETTINGS_FILE);
  const { flags: before, others } = readStoredSettings(dataDir);
  rejectMisplaced(table, others, dataDir);
  const given = pick(flags, (name) => Object.hasOwn(table, name) && isGiven(name));
  const changes: Record<string, unknown> = {};
  for (const flag of forgottenBy(flags, table, given, before)) changes[flag] = undefined;
  for (const [name, setting] of Object.entries(table)) {
    if (name in given && isRemembered(name, given[name])) {
      changes[flagName(name)] = toStored(setting, given[name]);
    }
  }
  const after = pick({ ...before, ...changes }, (_name, value) => value !== undefined);
  const unknown = unknownFlags(table, after, dataDir);
  const stored = parseStored(table, after, dataDir);
  const hasApi = ({ ...flags, ...stored, ...given } as Flags).apiservers > 0;
  // Without an API server, its files need not exist.
  const added = pick(stored, (name) => !(name in given) && (hasApi || !(name in API_SETTINGS)));
  const options = { ...flags, ...added };
  const once = Object.keys(given).filter(
    (name) => !isRemembered(name, given[name]) && !isPartOfData(name),
  );
  const inForce = pick(stored, (name) => !once.includes(name));
  return {
    options,
    summary: [
      ...lineOf(wordsOf(table, inForce), (list) => `Settings in ${file}: ${list}`),
      ...lineOf(
        once.map((name) => `--${flagName(name)}${name === 'apiservers' ? '=0' : ''}`),
        (list) => `For this start only: ${list}. To keep a flag, add it to ${file}.`,
      ),
    ],
    warnings: [
      ...accessWarnings(table, added, file),
      ...lineOf(
        [...unknown, ...others].map((flag) => JSON.stringify(flag)),
        (list) => `${file} has settings that this command ignores: ${list}`,
      ),
    ],
    check: (check) => {
      try {
        check(options);
      } catch (error) {
        throw error instanceof CommandError ? withAdvice(error, table, added, file) : error;
      }
    },
    remember: (warn) => {
      const earlier = Object.fromEntries(Object.keys(changes).map((flag) => [flag, before[flag]]));
      store(dataDir, changes, warn);
      return () => store(dataDir, earlier, warn);
    },
  };
}

/** Names the stored settings in an error. It never advises to forget the encryption keys. */
function withAdvice(
  error: CommandError,
  table: Settings,
  fromFile: Values,
  file: string,
): CommandError {
  const { encryptionProviderConfig: keys, ...others } = fromFile;
  const cause = error.message.replace(/\.$/, '');
  if (typeof keys === 'string' && cause.includes(` ${keys}: `)) {
    return new CommandError(
      `${cause}. ${file} names that file, and encrypted objects cannot be read without its keys. ` +
        'Put a good copy there, or pass its path as --encryption-provider-config.',
    );
  }
  const words = wordsOf(table, others).join(' ');
  if (words === '') return error;
  return new CommandError(
    `${cause}. ${file} adds ${words} to this command. ` +
      'Pass a flag to change one, or --forget NAME to remove it.',
  );
}

/** The user has not typed these for this start, and they may be left from a test. */
function accessWarnings(table: Settings, fromFile: Values, file: string): string[] {
  return Object.entries(fromFile).flatMap(([name, value]) => {
    const effect = lostProtection(name, value);
    if (effect === undefined) return [];
    return (
      `${wordsOf(table, { [name]: value }).join(' ')} is in force from ${file}, and widens ` +
      `access: ${effect}. --forget ${flagName(name)} removes it.`
    );
  });
}

/** A full disk must not prevent a start (R67), so a failure is only reported. */
function store(dataDir: string, changes: StoredFlags, warn: (line: string) => void): void {
  try {
    storeFlags(dataDir, changes);
  } catch (error) {
    warn(`cannot store the settings, so pass the flags again next time: ${describeFailure(error)}`);
  }
}

/** The flags that `--forget`, `--no-encryption` and `--no-audit-log` remove from the file. */
function forgottenBy(flags: Flags, table: Settings, given: Values, stored: StoredFlags): string[] {
  const known = Object.keys(table).map(flagName);
  const causes = new Map<string, string>();
  for (const flag of (flags.forget ?? []).map((each) => each.replace(/^--/, ''))) {
    if (BACKUP_FLAGS.includes(flag)) {
      throw new CommandError(`Cannot forget ${flag}. Pass --no-backups, or another --${flag}.`);
    }
    if (!known.includes(flag) && !Object.hasOwn(stored, flag)) {
      const nearest = nearestName(flag, known);
      const hint = nearest === undefined ? '' : ` Did you mean ${nearest}?`;
      throw new CommandError(`Cannot forget ${flag}: there is no such setting.${hint}`);
    }
    causes.set(flag, `--forget ${flag}`);
  }
  for (const flag of Object.keys(FILE_SETTINGS).map(flagName)) {
    const isAudit = flag.startsWith('audit-');
    if (isAudit && flags.auditLog === false) causes.set(flag, '--no-audit-log');
    if (!isAudit && flags.encryption === false) causes.set(flag, '--no-encryption');
  }
  for (const flag of Object.keys(given).map(flagName)) {
    const cause = causes.get(flag);
    if (cause !== undefined) throw new CommandError(`${cause} cannot be combined with --${flag}.`);
  }
  return [...causes.keys()];
}

function knownFlags(table: Settings): string[] {
  return [...Object.keys(table).map(flagName), ...BACKUP_FLAGS];
}

/** Throws for a flag that stands beside "flags", in any spelling. */
function rejectMisplaced(table: Settings, keys: readonly string[], dataDir: string): void {
  for (const key of keys) {
    const flag = flagName(key.replace(/^-+/, ''));
    if (!knownFlags(table).includes(flag)) continue;
    throw invalidSettings(dataDir, `"${key}" belongs inside "flags", as "${flag}"`);
  }
}

/** A later release may have written these. A misspelled name is an error instead. */
function unknownFlags(table: Settings, stored: StoredFlags, dataDir: string): string[] {
  const known = knownFlags(table);
  const unknown = Object.keys(stored).filter((flag) => !known.includes(flag));
  for (const flag of unknown) {
    const meant = known.find((each) => isTypoOf(flag, each));
    if (meant !== undefined) throw invalidSettings(dataDir, `"${flag}" should be "${meant}"`);
  }
  return unknown;
}

function parseStored(table: Settings, stored: StoredFlags, dataDir: string): Values {
  const entries = Object.entries(table).flatMap(([name, setting]) => {
    const flag = flagName(name);
    if (stored[flag] === undefined) return [];
    try {
      return [[name, fromStored(setting, stored[flag], dataDir)] as const];
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      const reason = error.message.replace(/\.$/, '');
      throw invalidSettings(dataDir, `"${flag}" is ${JSON.stringify(stored[flag])}. ${reason}`);
    }
  });
  return Object.fromEntries(entries);
}

function pick(values: object, keeps: (name: string, value: unknown) => boolean): Values {
  return Object.fromEntries(Object.entries(values).filter(([name, value]) => keeps(name, value)));
}

function wordsOf(table: Settings, values: Values): string[] {
  return argumentsOf(table, values as GivenOptions<Settings>).map(quoteForShell);
}

function lineOf(words: readonly string[], line: (list: string) => string): string[] {
  return words.length === 0 ? [] : [line(words.join(' '))];
}
