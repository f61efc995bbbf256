/** Reads the directories of the other replicas of `keelson up`, which lie beside a member's. */
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ReplicaOptions } from '../../store/replica/replica-options';
import type { Membership } from './member-identity';

/** A file that is missing or unreadable counts as absent. */
export function neighboursOf({
  config,
  directory,
}: Membership): NonNullable<ReplicaOptions['neighbours']> {
  const others = config.peers.filter(({ memberId }) => memberId !== config.memberId);
  return others.map(({ name }) => {
    const path = join(dirname(directory), name);
    return { path, readFile: (file) => readFile(join(path, file)).catch(() => undefined) };
  });
}
