/** How full a member is (S27). */
import type { StateStore } from '../../state';

/** What counts against the quota: the data's exact size, or that of its files if they are smaller. */
export async function databaseBytesOf(state: StateStore): Promise<number> {
  return Math.min(await state.sizeBytes(), state.usedBytes());
}
