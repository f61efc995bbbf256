/** The jobs that keep a state compact and quick to open. Each step takes the current state. */
import { mark } from '../../../base/mark';
import type { ServedState } from '../replica-state';
import type { Job, Jobs } from './scheduler';

/** A member has caught up once it applies within `sampleMs` what is committed. */
const BACKLOG = { sampleMs: 500, samplesMax: 120 } as const;

/**
 * The jobs that every store runs. Their slices share the state's queue, so applies run between
 * them. `turn` is awaited before each slice that removes records.
 */
export function stateJobs(state: ServedState, turn?: () => Promise<void> | undefined): Jobs {
  const slice = (): Promise<unknown> => state.current.removal.historySlice();
  return {
    compaction: {
      isDue: () => state.current.removal.isHistoryDue,
      step: () => turn?.()?.then(slice) ?? slice(),
    },
    storedIndex: {
      isDue: () => state.current.indexStore.isDue,
      step: () => state.current.indexStore.store(),
    },
  };
}

/**
 * Lasts from the install of a snapshot until the member has applied the entries that follow it,
 * and for a minute at most. It does no work: other jobs wait for it.
 */
export function backlogJob(state: ServedState, commitIndex: () => number): Job {
  let known = state.current;
  return {
    isDue: () => state.current !== known,
    step: async ({ pause }) => {
      known = state.current;
      let earlier = Infinity;
      for (let sample = 0; sample < BACKLOG.samplesMax; sample++) {
        await pause(BACKLOG.sampleMs);
        if (state.current.applied().index >= Math.min(earlier, commitIndex())) return;
        earlier = commitIndex();
      }
    },
  };
}

/**
 * Flushes if nothing was applied since its last step. A start checks everything written since the
 * last flush (S7), and with 16 MiB of that, three members on two CPUs take a second longer.
 * It also lets the index be stored early.
 */
export function idleFlushJob(state: ServedState): Job {
  let before = 0;
  return {
    step: async () => {
      const { current } = state;
      const isIdle = current.applied().index === before;
      before = current.applied().index;
      if (!isIdle) return;
      current.indexStore.noteIdle();
      if (current.flusher.unflushedBytes < current.tuning.idleFlushBytesMin) return;
      mark('idle state flushed');
      await current.flush();
    },
  };
}
