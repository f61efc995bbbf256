/** What a restore takes over from the old data directory, so that the API's clients go on. */
import { basename, join } from 'node:path';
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
import { rejectBundle } from '../../setup/machines/admin-directory';
import { loadAuthority } from '../../setup/pki/authority';
import { pkiPaths, type PkiPaths } from '../../setup/pki/pki';
import { readRotationState } from '../../setup/pki/rotation-state';
import { readKeptSettings } from './kept-settings';

/** The keys of an old cluster, read and checked. */
export interface KeptCredentials {
  readonly warnings: readonly string[];
  /** Writes them into a new directory. */
  writeTo(paths: DataPaths): void;
}

/** An old cluster of `keelson up`. `writeTo` writes its settings too. */
export interface KeptClients extends KeptCredentials, Pick<ClusterFile, 'ports'> {
  /** 0 if the old directory does not tell. */
  readonly memberCount: number;
  readonly notes: readonly string[];
  /** Whether a setting names a file that is missing. */
  readonly lacksFiles: boolean;
}

/** Needs only `pki/`, and changes nothing. The store's CA is not kept, so no old member gets in. */
export async function readKeptClients(directory: string, nowMs: number): Promise<KeptClients> {
  const old = dataPaths(directory);
  const cluster = readClusterFile(old);
  if (cluster?.machines !== undefined) {
    rejectBundle(old, cluster);
    const members = cluster.members.map(({ name, address }) => `${name}=${address}`).join();
    throw new CommandError(
      `${old.root} belongs to a cluster on several machines, so --keep-clients needs --members. ` +
        `For the same machines, add --members ${members}`,
    );
  }
  const credentials = await readCredentials(old, ['apiAuthority', 'frontProxyAuthority'], nowMs);
  const settings = readKeptSettings(old.root, cluster?.directory);
  const unknown =
    `${old.root} has no cluster.json, so the ports that keelson chose are not kept. If it also ` +
    `lacks ${SETTINGS_FILE}, pass the flags for backups, encryption and auditing again.`;
  return {
    memberCount: cluster?.members.length ?? 0,
    ...(cluster?.ports && { ports: cluster.ports }),
    notes: settings.notes,
    lacksFiles: settings.lacksFiles,
    warnings: [...credentials.warnings, ...settings.warnings, ...(cluster ? [] : [unknown])],
    writeTo: (paths) => {
      ensureGitIgnore(paths, { members: [] });
      credentials.writeTo(paths);
      settings.writeTo(paths.root);
    },
  };
}

/** Reads and checks these CAs, and the service account keys. */
export async function readCredentials(
  old: DataPaths,
  authorities: readonly Extract<keyof PkiPaths, `${string}Authority`>[],
  nowMs: number,
): Promise<KeptCredentials> {
  const pki = pkiPaths(old.pki);
  const files = [
    ...authorities.flatMap((name) => [pki[name].certificate, pki[name].key]),
    pki.serviceAccounts.signingKey,
    pki.serviceAccounts.publicKeys,
  ].map((file) => {
    const text = readOptionalFile(file);
    if (text !== undefined) return { name: basename(file), text };
    throw new CommandError(
      `Cannot keep the clients: ${file} is missing. Put it back, or omit --keep-clients and ` +
        'give them new credentials.',
    );
  });
  for (const name of authorities) {
    await loadAuthority(pki[name], { commonName: '', nowMs, untilMs: nowMs });
  }
  return {
    warnings: rotationWarnings(old),
    writeTo: (paths) => {
      makePrivateDirectory(paths.pki);
      for (const { name, text } of files) writePrivateFile(join(paths.pki, name), text);
    },
  };
}

function rotationWarnings({ pki }: DataPaths): readonly string[] {
  const state = readRotationState(pki);
  if (state === undefined || (state.step === 'drop' && state.isComplete)) return [];
  return [
    'The old cluster was rotating its CAs, so the new one trusts both. Begin again with ' +
      'keelson certs rotate trust.',
  ];
}
