/** The settings that a restore takes over, made independent of the old data directory. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { flagName, type Settings } from '../../base/arguments/settings';
import { decodeTextFile } from '../../base/encoding/text-file';
import {
  makePrivateDirectory,
  readOptionalBytes,
  writePrivateFile,
} from '../../setup/data-dir/data-directory';
import { readStoredSettings, SETTINGS_FILE } from '../../setup/data-dir/settings-file';
import { BACKUP_SETTINGS, SERVING_SETTINGS } from '../../setup/settings/cluster-settings';
import { API_SETTINGS, STORAGE_SETTINGS } from '../../setup/settings/settings';

/** The old settings, and the files that go with them. */
export interface KeptSettings {
  /** What has changed, for the user. */
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** Whether the start would fail for a missing file, which a warning names. */
  readonly lacksFiles: boolean;
  writeTo(root: string): void;
}

/** What becomes of one setting. A relative `value` starts at the new directory. */
interface Kept {
  readonly value: unknown;
  readonly isMoved?: true;
  readonly content?: Uint8Array;
  readonly note?: string;
  readonly warning?: string;
  readonly isMissing?: true;
}

/** The new cluster has replicas of its own, and may have another number of them. */
const DROPPED_FLAGS = ['replicas', ...Object.keys(STORAGE_SETTINGS)].map(flagName);
const PATH_FLAGS = Object.entries<Settings[string]>({
  ...API_SETTINGS,
  ...SERVING_SETTINGS,
  ...BACKUP_SETTINGS,
}).flatMap(([name, { kind }]) => (kind === 'file' ? flagName(name) : []));
/** Files that name no others. A webhook's kubeconfig may, so a copy of it could break. */
const COPIED_FLAGS = [
  'encryption-provider-config',
  'audit-policy-file',
  'token-file',
  'oidc-ca-file',
  'authentication-config',
];
/** What keelson writes. Earlier backups and logs can be large, so they are not copied. */
const OUTPUT_FLAGS = ['backup-dir', 'audit-log-path', 'kubeconfig'];

/**
 * Changes nothing. `ranIn` is where the cluster last ran. The stored paths lead there, also if
 * `root` is a copy of that directory, or has been moved since.
 */
export function readKeptSettings(root: string, ranIn: string = root): KeptSettings {
  const all = Object.entries(readStoredSettings(root).flags)
    .filter(([flag]) => !DROPPED_FLAGS.includes(flag))
    .map(([flag, value]): Kept & { readonly flag: string } => {
      const isPath = PATH_FLAGS.includes(flag) && typeof value === 'string' && !/^-?$/.test(value);
      if (!isPath) return { flag, value };
      // A relative path that leads out of the directory means nothing beside a copy of it.
      const path = resolve(existsSync(resolve(root, value)) ? root : ranIn, value);
      return { flag, ...keptPath(flag, path, [root, ranIn]) };
    });
  return {
    notes: all.flatMap(({ note }) => note ?? []),
    warnings: all.flatMap(({ warning }) => warning ?? []),
    lacksFiles: all.some(({ isMissing }) => isMissing),
    writeTo: (target) => {
      if (all.length === 0) return;
      for (const { value, content } of all.filter(({ isMoved }) => isMoved)) {
        const path = join(target, String(value));
        makePrivateDirectory(dirname(path));
        if (content !== undefined) writePrivateFile(path, content);
      }
      const flags = Object.fromEntries(all.map(({ flag, value }) => [flag, value]));
      writePrivateFile(join(target, SETTINGS_FILE), `${JSON.stringify({ flags }, undefined, 2)}\n`);
    },
  };
}

/** `homes` are the old directory, and then the one that it may be a copy of. */
function keptPath(flag: string, path: string, homes: readonly [string, ...string[]]): Kept {
  const [name] = homes.flatMap(
    (each) => nameIn(each, path) ?? nameIn(realPathOf(each), realPathOf(path)) ?? [],
  );
  if (name === undefined) return keptOutside(flag, path, homes[0]);
  const home = homes.find((each) => existsSync(join(each, name))) ?? homes[0];
  const old = join(home, name);
  // A link, as to a volume for backups, leads to a place that outlasts the directory.
  if (nameIn(realPathOf(home), realPathOf(old)) === undefined) {
    return keptOutside(flag, realPathOf(old), homes[0]);
  }
  const moved = { value: name, isMoved: true } as const;
  const change = `The setting ${flag} now names ${name} in the new directory`;
  if (isMissingInput(flag, old)) {
    const warning = `${change}. ${old} is missing, so put it there before the start.`;
    return { ...moved, isMissing: true, warning };
  }
  const content = standsAlone(flag, old) ? readOptionalBytes(old) : undefined;
  if (content !== undefined) return { ...moved, content, note: `${change}, a copy of ${old}.` };
  if (!OUTPUT_FLAGS.includes(flag) || isOnOtherVolume(old, home)) {
    const remedy = 'Change it before you delete that directory.';
    return { value: old, warning: `The setting ${flag} still points into ${home}. ${remedy}` };
  }
  const left = existsSync(old) ? ` What is in ${old} was not copied.` : '';
  return { ...moved, note: `${change}.${left}` };
}

/** A file beside the old directory may have been lost with it. `root` may have a copy. */
function keptOutside(flag: string, path: string, root: string): Kept {
  if (!isMissingInput(flag, path)) return { value: path };
  const copy = join(root, basename(path));
  const warning =
    `The setting ${flag} names ${path}, which is missing. Put it back there before the start` +
    (existsSync(copy) ? `: ${copy} may be a copy of it.` : '.');
  return { value: path, isMissing: true, warning };
}

function isMissingInput(flag: string, path: string): boolean {
  return !OUTPUT_FLAGS.includes(flag) && flag !== 'image-dir' && !existsSync(path);
}

/** Whether a file is known to name no others. */
function standsAlone(flag: string, path: string): boolean {
  if (flag !== 'admission-control-config-file') return COPIED_FLAGS.includes(flag);
  // Loaded only when needed: the plugins bring in much of the API server.
  const { parseAdmissionConfig } =
    require('../../apiserver/admission') as typeof import('../../apiserver/admission');
  try {
    parseAdmissionConfig(decodeTextFile(readOptionalBytes(path) ?? new Uint8Array()), () => {
      throw new Error('it names another file');
    });
    return true;
  } catch {
    return false;
  }
}

/** The way from `directory` down to `path`, if there is one. */
function nameIn(directory: string, path: string): string | undefined {
  const name = relative(directory, path) || '.';
  return name.split(sep)[0] === '..' ? undefined : name;
}

/** Follows the links in the part of `path` that exists. */
function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path));
}

/** Backups on a mounted volume must not move to the disk of the data. */
function isOnOtherVolume(path: string, root: string): boolean {
  if (!existsSync(path)) return isOnOtherVolume(dirname(path), root);
  return statSync(path).dev !== statSync(root).dev;
}
