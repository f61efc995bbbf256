/** What a restore takes over from the old data directory, so that the API's clients go on. */
import { CommandError } from '../../base/failure';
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
import { SETTINGS_FILE } from '../../setup/data-dir/settings-file';
import { loadAuthority } from '../../setup/pki/authority';
import { pkiPaths } from '../../setup/pki/pki';
import { readRotationState } from '../../setup/pki/rotation-state';
import { readKeptSettings } from './kept-settings';

/** An old cluster, read and checked. */
export interface KeptClients extends Pick<ClusterFile, 'ports'> {
  /** 0 if the old directory does not tell. */
  readonly memberCount: number;
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** Whether a setting names a file that is missing. */
  readonly lacksFiles: boolean;
  /** Writes the credentials and the settings into a new directory. */
  writeTo(paths: DataPaths): void;
}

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
  const settings = readKeptSettings(old.root, cluster?.directory);
  const unknown =
    `${old.root} has no cluster.json, so the ports that keelson chose are not kept. If it also ` +
    `lacks ${SETTINGS_FILE}, pass the flags for backups, encryption and auditing again.`;
  return {
    memberCount: cluster?.members.length ?? 0,
    ...(cluster?.ports && { ports: cluster.ports }),
    notes: settings.notes,
    lacksFiles: settings.lacksFiles,
    warnings: [...rotationWarnings(old), ...settings.warnings, ...(cluster ? [] : [unknown])],
    writeTo: (paths) => {
      ensureGitIgnore(paths, { members: [] });
      makePrivateDirectory(paths.pki);
      for (const [index, file] of credentialFiles(paths).entries()) {
        writePrivateFile(file, texts[index] as string);
      }
      settings.writeTo(paths.root);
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

function rotationWarnings({ pki }: DataPaths): readonly string[] {
  const state = readRotationState(pki);
  if (state === undefined || (state.step === 'drop' && state.isComplete)) return [];
  return [
    'The old cluster was rotating its CAs, so the new one trusts both. Begin again with ' +
      'keelson certs rotate trust.',
  ];
}
