/**
 * Reads etcd's settings with etcd's precedence. A configuration file replaces all flags and
 * variables. Without one, a setting may be a flag or a variable, but not both.
 */
import { readFileSync } from 'node:fs';
import { decodeTextFile } from '../../../base/encoding/text-file';
import { CommandError, describeFailure } from '../../../base/failure';
import { withoutFinalNewline } from '../../../store/auth/root-password';
import { GoFlags, UsageError } from '../../flags/go/go-flags';
import { ETCD_SETTINGS, MEMBER_FLAGS } from './settings';

/** The settings that count, and those that do not. */
export interface GivenSettings {
  readonly flags: GoFlags;
  readonly isFromFile: boolean;
  /** Flags, variables and keys that etcd would ignore too. */
  readonly unread: readonly string[];
  readonly fileWarnings?: readonly string[];
  readonly rootPassword?: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Images and install scripts often set `ETCD_VERSION` for their own use. */
const NAMES = Object.keys(ETCD_SETTINGS).filter((name) => name !== 'help' && name !== 'version');

/** Backup scripts often set `ETCD_BACKUP_DIR` and the like, which etcd ignores. */
const NAMES_WITH_VARIABLE = NAMES.filter((name) => !name.includes('backup'));

/** The root password of Bitnami's image. It has no flag, and applies beside a config file too. */
const ROOT_PASSWORD = 'ETCD_ROOT_PASSWORD';

const ALLOW_NONE = 'ALLOW_NONE_AUTHENTICATION';

/** Throws a `UsageError` or, for a bad file, a `CommandError`. */
export function readSettings(args: readonly string[], environment: Environment): GivenSettings {
  const flags = new GoFlags(MEMBER_FLAGS, args);
  const onlyPrints = flags.bool('help') === true || flags.bool('version') === true;
  if (onlyPrints) return { flags, isFromFile: false, unread: [] };
  const rootPassword = rootPasswordOf(environment);
  const variables = Object.keys(environment)
    .filter((key) => key.startsWith('ETCD_') && (environment[key] ?? '') !== '')
    .filter((key) => key !== ROOT_PASSWORD && key !== `${ROOT_PASSWORD}_FILE`);
  const file = flags.text('config-file') ?? environment['ETCD_CONFIG_FILE'] ?? '';
  if (file !== '') {
    // The YAML parser is large.
    const { readConfigFile } = require('./config-file') as typeof import('./config-file');
    const { flags: fromFile, unknownKeys, warnings: fileWarnings } = readConfigFile(file);
    const replaced = [...NAMES.filter((name) => flags.has(name)).map(flagOf), ...variables];
    const read = [flagOf('config-file'), variableOf('config-file')];
    const unread = replaced.filter((each) => !read.includes(each));
    unread.push(...unknownKeys);
    return { flags: fromFile, isFromFile: true, unread, fileWarnings, rootPassword };
  }
  const unread: string[] = [];
  for (const key of variables) {
    const name = NAMES_WITH_VARIABLE.find((each) => variableOf(each) === key);
    if (name === undefined) unread.push(key);
    else if (flags.has(name)) throw new UsageError(`${key} conflicts with --${name}: unset one`);
    else flags.add(name, environment[key] ?? '', key);
  }
  return { flags, isFromFile: false, unread, rootPassword };
}

/** As in Bitnami's image, the file comes first. A bad one must not leave the store open. */
function rootPasswordOf(environment: Environment): string | undefined {
  const { [ROOT_PASSWORD]: given, [`${ROOT_PASSWORD}_FILE`]: path } = environment;
  if (path === '' && given === undefined) return rejectEmpty(`${ROOT_PASSWORD}_FILE`, environment);
  if (path === undefined || path === '') return checkedVariable(given, environment);
  let password: string;
  try {
    password = withoutFinalNewline(decodeTextFile(readFileSync(path)));
  } catch (error) {
    throw new CommandError(`Cannot read ${ROOT_PASSWORD}_FILE: ${describeFailure(error)}`);
  }
  if (/^[^\r\n]+$/.test(password)) return password;
  throw new CommandError(`${ROOT_PASSWORD}_FILE must have one line of UTF-8: ${path}.`);
}

/** The member itself drops a final newline. */
function checkedVariable(given: string | undefined, environment: Environment): string | undefined {
  if (given === undefined || withoutFinalNewline(given) !== '') return given;
  return rejectEmpty(ROOT_PASSWORD, environment);
}

/** An empty value usually comes from a missing secret. */
function rejectEmpty(variable: string, environment: Environment): string | undefined {
  if (/^(yes|true|1)$/i.test(environment[ALLOW_NONE] ?? '')) return undefined;
  throw new CommandError(
    `${variable} is empty. Give it a value. To run without a password, unset it, or set ${ALLOW_NONE}=yes.`,
  );
}

function flagOf(name: string): string {
  return `--${name}`;
}

function variableOf(name: string): string {
  return `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
}
