/** A backup of a serving cluster. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { insistOnKeelson, READING_TIMEOUT_MS, runKeelson } from '../../../testing/faults/command';
import { underway } from '../../../testing/faults/table/fault';
import type { TestCluster } from '../harness/test-cluster';
import type { Fault } from './fault';

/** Takes and verifies a backup, restores it as a separate cluster, inspects that and deletes it. */
async function backUp({ dataDir }: TestCluster): Promise<void> {
  const file = join(dataDir, 'backup');
  const restored = join(dataDir, 'restored');
  await insistOnKeelson(['snapshot', 'save', file, '--data-dir', dataDir], {
    timeout: READING_TIMEOUT_MS,
  });
  const restore = ['snapshot', 'restore', file, '--data-dir', restored, '--replicas', '1'];
  for (const args of [['snapshot', 'inspect', file], restore, ['verify', restored]]) {
    await runKeelson(args, { timeout: READING_TIMEOUT_MS });
  }
  await rm(file);
  await rm(restored, { recursive: true });
}

/** A fault of the `members` group. */
export const BACKUP_FAULT: Fault = {
  name: 'back-up',
  group: 'members',
  lastsMs: [1, 1],
  summary: 'a backup is taken, checked and restored beside the cluster',
  begin: ({ cluster }) => underway(backUp(cluster), 'backup and restore', []),
};
