/** `keelson reset`: calls the reset and snapshot routes of an in-memory server. */
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget, type TargetOptions } from '../../../admin/api/target';
import type { SnapshotInfo } from '../../../testing/memory/reset/snapshots';
import { print } from '../../output/print';

export interface ResetFlags extends TargetOptions {
  readonly snapshot?: string;
  readonly save?: boolean;
}

/** Resets, or with `--save` takes a snapshot. */
export async function runReset({ snapshot, save, ...target }: ResetFlags): Promise<void> {
  const client = new ControlClient(findControlTarget(target));
  try {
    if (save === true) {
      print((await client.call<SnapshotInfo>('POST', 'snapshots')).id);
      return;
    }
    await client.call('POST', 'reset', { body: { snapshot } });
    print(`reset to ${snapshot === undefined ? 'the state after start' : `snapshot ${snapshot}`}`);
  } finally {
    client.close();
  }
}
