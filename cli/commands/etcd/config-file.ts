/** Reads etcd's `--config-file`: YAML whose keys are the flags' names, except for TLS. */
import { parseYaml } from '../../../apiserver/machinery/yaml';
import { utf8 } from '../../../base/encoding/bytes';
import { loadConfigFile } from '../../../runtime/apiserver/config-file';
import { typeOfFlag } from '../../flags/go/flag-table';
import { GoFlags } from '../../flags/go/go-flags';
import { MEMBER_FLAGS } from './settings';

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
const DISCOVERY = 'discovery-config';
const SECTIONS = [CLIENT, PEER, DISCOVERY];

const FLAG_OF_TLS_KEY: ReadonlyMap<string, string> = new Map<string, string>([
  ...TLS_KEYS.map(([key, client]) => [`${CLIENT}.${key}`, client] as const),
  ...TLS_KEYS.map(([key, , peer]) => [`${PEER}.${key}`, peer] as const),
  [`${PEER}.allowed-cn`, 'peer-cert-allowed-cn'],
  [`${PEER}.skip-client-san-verification`, 'peer-skip-client-san-verification'],
]);

export interface ConfigFile {
  readonly flags: GoFlags;
  /** etcd ignores them silently. */
  readonly unknownKeys: readonly string[];
}

/** Throws a `CommandError` that names the file. */
export function readConfigFile(file: string): ConfigFile {
  return loadConfigFile('configuration file', file, (text) => {
    const parsed = parseYaml(utf8(text));
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    const flags = new GoFlags(MEMBER_FLAGS, []);
    const unknownKeys: string[] = [];
    for (const [key, value] of settingsOf(parsed.value)) {
      const name = flagOf(key);
      if (name !== undefined) flags.add(name, textOf(key, name, value), key);
      else if (key === `${CLIENT}.allowed-cn`) throw new Error(`${key} is not supported.`);
      else unknownKeys.push(key);
    }
    return { flags, unknownKeys };
  });
}

/** The entries that have a value. Those of the sections get keys such as `section.key`. */
function settingsOf(section: unknown, parent?: string): readonly (readonly [string, unknown])[] {
  if (section === null) return [];
  if (typeof section !== 'object' || Array.isArray(section)) {
    throw new Error(`${parent ?? 'it'} must consist of lines "key: value".`);
  }
  return Object.entries(section).flatMap(([spelling, value]: [string, unknown]) => {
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
  return isFlag ? key : FLAG_OF_TLS_KEY.get(key);
}

function textOf(key: string, name: string, value: unknown): string {
  // Go decodes a duration from a number of nanoseconds.
  const unit = typeOfFlag(MEMBER_FLAGS, name) === 'duration' ? 'ns' : '';
  const texts = [value].flat().map((each) => {
    if (typeof each === 'number' || typeof each === 'bigint') return `${each}${unit}`;
    if (typeof each === 'string') return each;
    // YAML reads `off` and `n` as false.
    if (typeof each === 'boolean' && typeOfFlag(MEMBER_FLAGS, name) === 'bool') return String(each);
    throw new Error(`${key} must be a text or a number: put its value in quotes.`);
  });
  return texts.join(',');
}
