/** Begins a member's `defrag`, unless its tables cannot be rewritten. */
import type { ServedState } from './replica-state';

/**
 * Erases the compacted history, and has the tables rewritten in the background. A refusal changes
 * nothing: `STORE_NO_SPACE` if the rewrite could fill the disk, or the state's `STORE_CORRUPT`.
 */
export async function defragment(state: ServedState): Promise<void> {
  const damage = state.damage?.found;
  if (damage !== undefined) throw damage;
  await state.current.reclaimer.checkRoom();
  await state.current.retainer.erase();
}
