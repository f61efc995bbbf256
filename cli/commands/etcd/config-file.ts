/** Reads etcd's `--config-file`: YAML whose keys are the flags' names, except for TLS. */
import { existsSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { onlyDocumentOf } from '../../../apiserver/machinery/config-field';
import { parseYaml } from '../../../apiserver/machinery/yaml';
import { utf8 } from '../../../base/encoding/bytes';
import { loadConfigFile } from '../../../setup/settings/config-file';
import { etcdPaths } from '../../../setup/data-dir/etcd/identity';
import { typeOfFlag } from '../../flags/go/flag-table';
import { GoFlags } from '../../flags/go/go-flags';
import { commaList } from '../../flags/parsers';
import { CLIENT_ALLOWED_CN, MEMBER_FLAGS } from './settings';

/** The keys of the two TLS sections, with their flags for clients and for peers. */
const TLS_KEYS = [
  ['cert-file', 'cert-file', 'peer-cert-file'],
  ['key-file', 'key-file', 'peer-key-file'],
  ['client-cert-file', 'client-cert-file', 'peer-client-cert-file'],
  ['client-key-file', 'client-key-file', 'peer-client-key-file'],
  ['client-cert-auth', 'client-cert-auth', 'peer-client-cert-auth'],
  ['trusted-ca-file', 'trusted-ca-file', 'peer-trusted-ca-file'],
  ['auto-tls', 'auto-tls', 'peer-auto-tls'],
  ['allowed-hostname', 'client-cert-allowed-hostname', 'peer-cert-allowed-hostname'],
] as const;

const CLIENT = 'client-transport-security';
const PEER = 'peer-transport-security';
const PEER_ALLOWED_CN = 'peer-cert-allowed-cn';
const DISCOVERY = 'discovery-config';
/** etcd also decodes Go's field names, which are a file's only way to some security settings. */
const FLAG_OF_GO_FIELD: ReadonlyMap<string, string> = new Map([
  ['clienttlsinfo.crlfile', 'client-crl-file'],
  ['peertlsinfo.crlfile', 'peer-crl-file'],
  ['peertlsinfo.skipclientsanverify', 'peer-skip-client-san-verification'],
]);
const SECTIONS = [CLIENT, PEER, DISCOVERY, 'clienttlsinfo', 'peertlsinfo'];
/** Fields that restrict access in etcd, and that the TLS sections do not overwrite. */
const RESTRICTING_GO_FIELD = /tlsinfo\.(allowedcn|allowedhostname|ciphersuites|servername)$/;
/** The settings that identify a member and its data, and that YAML might read as numbers. */
const IDENTIFYING = ['name', 'data-dir', 'initial-cluster-token'];

const FLAG_OF_TLS_KEY: ReadonlyMap<string, string> = new Map<string, string>([
  ...TLS_KEYS.map(([key, client]) => [`${CLIENT}.${key}`, client] as const),
  ...TLS_KEYS.map(([key, , peer]) => [`${PEER}.${key}`, peer] as const),
  [CLIENT_ALLOWED_CN, CLIENT_ALLOWED_CN],
  [`${PEER}.allowed-cn`, PEER_ALLOWED_CN],
  [`${PEER}.skip-client-san-verification`, 'peer-skip-client-san-verification'],
]);

export interface ConfigFile {
  readonly flags: GoFlags;
  /** etcd ignores them silently. */
  readonly unknownKeys: readonly string[];
  /**
   * Warnings about values that etcd reads differently. Running members may rely on keelson's way.
   */
  readonly warnings: readonly string[];
}

/** Throws a `CommandError` that names the file. */
export function readConfigFile(file: string): ConfigFile {
  return loadConfigFile('configuration file', file, (whole) => {
    const text = onlyDocumentOf(whole);
    const parsed = parseYaml(utf8(text));
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    const flags = new GoFlags(MEMBER_FLAGS, []);
    const unknownKeys: string[] = [];
    const warnings: string[] = [];
    const settings = new Map(settingsOf(parsed.value));
    warnings.push(...keepAsWritten(text, settings));
    for (const [key, value] of settings) {
      const name = flagOf(key);
      if (RESTRICTING_GO_FIELD.test(key)) throw new Error(`${key} is not supported.`);
      // In a file, zero selects the default.
      if (key === 'self-signed-cert-validity' && value === 0) continue;
      if (name === undefined) unknownKeys.push(key);
      else if (!Array.isArray(value)) flags.add(name, textOf(key, name, value), key);
      else {
        const items = value.map((item) => textOf(key, name, item));
        flags.addList(
          name,
          items.flatMap((item) => itemsOf(name, item)),
          key,
        );
        if (name === PEER_ALLOWED_CN && items.some((item) => item.includes(','))) {
          warnings.push(`${key} has a name with commas: unlike in etcd, each part is allowed too`);
        }
      }
    }
    return { flags, unknownKeys, warnings };
  });
}

/** The entries that have a value. Those of the sections get keys such as `section.key`. */
function settingsOf(section: unknown, parent?: string): readonly (readonly [string, unknown])[] {
  if (section === null) return [];
  if (typeof section !== 'object' || Array.isArray(section)) {
    throw new Error(`${parent ?? 'it'} must consist of lines "key: value".`);
  }
  // Of keys that differ only in case, etcd takes the one that sorts last.
  const entries = Object.entries(section).sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.flatMap(([spelling, value]: [string, unknown]) => {
    // Go matches keys in any case.
    const key = spelling.toLowerCase();
    if (parent === undefined && SECTIONS.includes(key)) return settingsOf(value, key);
    const isEmpty = value === null || value === '' || (Array.isArray(value) && value.length === 0);
    return isEmpty ? [] : [[parent === undefined ? key : `${parent}.${key}`, value] as const];
  });
}

/** As in etcd, a TLS setting counts only inside its section. */
function flagOf(key: string): string | undefined {
  if (key.startsWith(`${DISCOVERY}.discovery-`)) return flagOf(key.slice(DISCOVERY.length + 1));
  const isExcluded = [...FLAG_OF_TLS_KEY.values(), 'config-file', 'help', 'version'].includes(key);
  const isFlag = !isExcluded && typeOfFlag(MEMBER_FLAGS, key) !== undefined;
  return isFlag ? key : (FLAG_OF_TLS_KEY.get(key) ?? FLAG_OF_GO_FIELD.get(key));
}

/**
 * YAML reads `007` as 7 and `1.10` as 1.1. Releases up to 0.5.0 took that number, so a member whose
 * directory is named after it stays there, with a warning.
 */
function keepAsWritten(text: string, settings: Map<string, unknown>): readonly string[] {
  const numbers = IDENTIFYING.filter((key) => /number|bigint/.test(typeof settings.get(key)));
  if (numbers.length === 0) return [];
  const pathsNow = (): ReturnType<typeof etcdPaths> => {
    const [name, dataDir] = ['name', 'data-dir'].map((key) =>
      settings.has(key) ? textOf(key, key, settings.get(key)) : undefined,
    );
    return etcdPaths({ name, dataDir });
  };
  const before = pathsNow();
  const written = new Map(
    settingsOf(parseDocument(text, { schema: 'failsafe', merge: true }).toJS()),
  );
  for (const key of numbers) settings.set(key, written.get(key) ?? settings.get(key));
  if (!existsSync(before.directory) || existsSync(pathsNow().directory)) return [];
  settings.set('data-dir', before.dataDir);
  return [
    `the data is in ${before.dataDir}, where an earlier release put it: set data-dir to that`,
  ];
}

/** Only a common name can contain a comma. */
function itemsOf(name: string, item: string): readonly string[] {
  if (name === CLIENT_ALLOWED_CN && item !== '') return [item];
  return commaList(item, name === PEER_ALLOWED_CN && item.includes(',') ? [item] : []);
}

function textOf(key: string, name: string, value: unknown): string {
  const type = typeOfFlag(MEMBER_FLAGS, name);
  // Go decodes a duration from a number of nanoseconds.
  const unit = type === 'duration' ? 'ns' : '';
  if (typeof value === 'number' || typeof value === 'bigint') return `${value}${unit}`;
  if (typeof value === 'string') return value;
  // YAML reads `off` and `n` as false.
  if (typeof value === 'boolean' && type === 'bool') return String(value);
  // Releases of etcd that lack a setting accept any value for it.
  if (Object.hasOwn(MEMBER_FLAGS.ignored, name)) return JSON.stringify(value);
  if (type === 'duration') throw new Error(`${key} must be a duration, such as 100ms.`);
  throw new Error(`${key} must be a text or a number: put its value in quotes.`);
}
