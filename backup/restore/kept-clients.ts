/** What a restore takes over from the old data directory, so that the API's clients go on. */
import { join, resolve, sep } from 'node:path';
import { flagName, type Settings } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { BACKUP_SETTINGS, SERVING_SETTINGS } from '../../setup/settings/cluster-settings';
import {
  dataPaths,
  makePrivateDirectory,
  readClusterFile,
  readOptionalFile,
  writePrivateFile,
  type ClusterFile,
  type DataPaths,
} from '../../setup/data-dir/data-directory';
import { ensureGitIgnore } from '../../setup/data-dir/git-ignore';
import {
  readStoredSettings,
  SETTINGS_FILE,
  type StoredFlags,
} from '../../setup/data-dir/settings-file';
import { loadAuthority } from '../../setup/pki/authority';
import { pkiPaths } from '../../setup/pki/pki';
import { readRotationState } from '../../setup/pki/rotation-state';
import { API_SETTINGS, STORAGE_SETTINGS } from '../../setup/settings/settings';

/** An old cluster, read and checked. */
export interface KeptClients extends Pick<ClusterFile, 'ports'> {
  /** Undefined if the old directory does not tell. */
  readonly replicas: number | undefined;
  readonly warnings: readonly string[];
  /** Writes the credentials and the settings into a new directory. */
  writeTo(paths: DataPaths): void;
}

/** The new cluster has replicas of its own, and may have another number of them. */
const DROPPED_FLAGS = ['replicas', ...Object.keys(STORAGE_SETTINGS)].map(flagName);
const PATH_FLAGS = Object.entries<Settings[string]>({
  ...API_SETTINGS,
  ...SERVING_SETTINGS,
  ...BACKUP_SETTINGS,
}).flatMap(([name, { kind }]) => (kind === 'file' ? flagName(name) : []));

/** Needs only `pki/`, and changes nothing. The store's CA is not kept, so no old member gets in. */
export async function readKeptClients(directory: string, nowMs: number): Promise<KeptClients> {
  const old = dataPaths(directory);
  const cluster = readClusterFile(old);
  if (cluster?.machines !== undefined) {
    throw new CommandError(
      `${old.root} belongs to a cluster on several machines. --keep-clients needs a directory ` +
        'of keelson up, because a removed machine still has the key that signs tokens.',
    );
  }
  const texts = credentialFiles(old).map((file) => {
    const text = readOptionalFile(file);
    if (text !== undefined) return text;
    throw new CommandError(
      `Cannot keep the clients: ${file} is missing. Put it back, or omit --keep-clients and ` +
        'give them new credentials.',
    );
  });
  const { apiAuthority, frontProxyAuthority } = pkiPaths(old.pki);
  for (const authority of [apiAuthority, frontProxyAuthority]) {
    await loadAuthority(authority, { commonName: '', nowMs, untilMs: nowMs });
  }
  const flags = keptFlags(old.root);
  const count = cluster?.members.length ?? 0;
  return {
    // An even number is a replacement that was in progress.
    replicas: count === 0 ? undefined : count - 1 + (count % 2),
    ...(cluster?.ports && { ports: cluster.ports }),
    warnings: [...rotationWarnings(old), ...settingsWarnings(old, cluster, flags)],
    writeTo: (paths) => {
      ensureGitIgnore(paths, { members: [] });
      makePrivateDirectory(paths.pki);
      for (const [index, file] of credentialFiles(paths).entries()) {
        writePrivateFile(file, texts[index] as string);
      }
      if (Object.keys(flags).length === 0) return;
      const text = `${JSON.stringify({ flags }, undefined, 2)}\n`;
      writePrivateFile(join(paths.root, SETTINGS_FILE), text);
    },
  };
}

function credentialFiles({ pki }: DataPaths): readonly string[] {
  const { apiAuthority, frontProxyAuthority, serviceAccounts } = pkiPaths(pki);
  return [
    ...[apiAuthority, frontProxyAuthority].flatMap(({ certificate, key }) => [certificate, key]),
    serviceAccounts.signingKey,
    serviceAccounts.publicKeys,
  ];
}

/** A relative path starts at the data directory, so it must still lead from the old one. */
function keptFlags(root: string): StoredFlags {
  const entries = Object.entries(readStoredSettings(root).flags)
    .filter(([flag]) => !DROPPED_FLAGS.includes(flag))
    .map(([flag, value]) => {
      const isPath = PATH_FLAGS.includes(flag) && typeof value === 'string' && !/^-?$/.test(value);
      return [flag, isPath ? resolve(root, value) : value] as const;
    });
  return Object.fromEntries(entries);
}

function settingsWarnings(
  { root }: DataPaths,
  cluster: ClusterFile | undefined,
  flags: StoredFlags,
): readonly string[] {
  const warnings = Object.entries(flags)
    .filter(([, value]) => typeof value === 'string' && value.startsWith(root + sep))
    .map(
      ([flag]) =>
        `The setting ${flag} still points into ${root}. Change it before you delete that directory.`,
    );
  if (cluster !== undefined) return warnings;
  return [
    ...warnings,
    `${root} has no cluster.json, so the ports and the number of replicas are not kept. If it ` +
      `also lacks ${SETTINGS_FILE}, pass the flags for backups, encryption and auditing again.`,
  ];
}

function rotationWarnings({ pki }: DataPaths): readonly string[] {
  const state = readRotationState(pki);
  if (state === undefined || (state.step === 'drop' && state.isComplete)) return [];
  return [
    'The old cluster was rotating its CAs, so the new one trusts both. Begin again with ' +
      'keelson certs rotate trust.',
  ];
}
