/** Encryption and audit of one start: its flags, over those that the data directory remembers. */
import { resolve } from 'node:path';
import { flagName, rulesOf, valuesOf, type GivenOptions } from '../../base/arguments/settings';
import { CommandError, describeFailure } from '../../base/failure';
import { AUDIT_TO_STDOUT } from '../apiserver/audit-options';
import type { FILE_OFF_SETTINGS } from '../cluster-settings';
import { readFlag, readStoredSettings, SETTINGS_FILE, storeFlags } from '../data-dir/settings-file';
import type { ApiFileOptions } from '../options';
import { FILE_SETTINGS } from '../settings';

type Name = keyof ApiFileOptions;
type Given = ApiFileOptions & GivenOptions<typeof FILE_OFF_SETTINGS>;

/** What is in force for one run. */
export interface ApiFilePlan {
  readonly options: ApiFileOptions;
  /** Lines for the user. */
  readonly summary: readonly string[];
  /**
   * Stores the flags in the data directory, which the caller has locked. A full disk must not
   * prevent a start (R67), so a failure is only reported.
   */
  remember(warn: (line: string) => void): void;
}

const NAMES = Object.keys(FILE_SETTINGS) as Name[];
const RULES = rulesOf(FILE_SETTINGS);

/**
 * Changes nothing. Throws a `CommandError` for flags that conflict, invalid settings, or a
 * remembered file that an API server would reject.
 */
export function planApiFiles(
  dataDir: string,
  given: Given & { readonly apiservers: number },
): ApiFilePlan {
  const { flags } = readStoredSettings(dataDir);
  const chosen = NAMES.map((name) => {
    const earlier = readFlag(dataDir, flags, flagName(name), (value) =>
      value !== '' && RULES[name].accepts(value) ? withWholePath(value, dataDir) : undefined,
    );
    return [name, choose(name, given, earlier)] as const;
  });
  const options = valuesOf(FILE_SETTINGS, Object.fromEntries(chosen));
  const remember: ApiFilePlan['remember'] = (warn) => {
    try {
      storeFlags(dataDir, Object.fromEntries(chosen.map(([name, it]) => [flagName(name), it])));
    } catch (error) {
      const cause = describeFailure(error);
      warn(`cannot store the encryption and audit flags, so pass them again next time: ${cause}`);
    }
  };
  if (given.apiservers === 0) return { options, summary: [], remember };
  for (const name of ['encryptionProviderConfig', 'auditPolicyFile'] as const) {
    if (given[name] === undefined) checkRemembered(name, options[name]);
  }
  return { options, summary: summaryOf(options), remember };
}

/** A flag replaces what an earlier start has chosen for it, and an omitted one changes nothing. */
function choose(name: Name, given: Given, earlier: unknown): unknown {
  const isOn = given[switchOf(name)] !== false;
  if (given[name] === undefined) return isOn ? earlier : undefined;
  if (isOn) return withWholePath(given[name], '.');
  throw new CommandError(`${offFlagOf(name)} cannot be combined with --${flagName(name)}.`);
}

function switchOf(name: Name): keyof typeof FILE_OFF_SETTINGS {
  return name === 'encryptionProviderConfig' ? 'encryption' : 'auditLog';
}

function offFlagOf(name: Name): string {
  return `--no-${flagName(switchOf(name))}`;
}

/** Every setting that is a string is a path. */
function withWholePath(value: unknown, base: string): unknown {
  return typeof value === 'string' && value !== AUDIT_TO_STDOUT ? resolve(base, value) : value;
}

/** The user has not named the file in this command, so the error says where it comes from. */
function checkRemembered(name: Name, file: string | undefined): void {
  if (file === undefined) return;
  // Loaded only when needed: the checks bring in most of the API server.
  const checks =
    require('../apiserver/check-options') as typeof import('../apiserver/check-options');
  try {
    checks.checkApiFiles({ [name]: file });
  } catch (error) {
    throw new CommandError(
      `${describeFailure(error).replace(/\.$/, '')}. ${SETTINGS_FILE} has that path from an ` +
        `earlier start. Repair the file, or pass another --${flagName(name)}, or ` +
        `${offFlagOf(name)}.`,
    );
  }
}

function summaryOf(options: ApiFileOptions): string[] {
  const { encryptionProviderConfig: keys, auditLogPath: log, auditPolicyFile: policy } = options;
  const { auditLogMaxsize: size, auditLogMaxbackup: count = 0 } = options;
  const rotation =
    (size === undefined ? '' : `, rotated at ${size} MB`) +
    (count === 0 ? '' : `, keeping ${count}`);
  return [
    keys === undefined
      ? 'Encryption at rest is off.'
      : `Encryption at rest: configured by ${keys}. --no-encryption turns it off.`,
    log === undefined || policy === undefined
      ? 'The audit log is off.'
      : `Audit log: to ${log === AUDIT_TO_STDOUT ? 'stdout' : log}${rotation}, with the policy ` +
        `${policy}. --no-audit-log turns it off.`,
  ];
}
