/** Applies the log of a member whose cluster has ended. */
import type { Index } from '../core';
import { ApplyPipeline } from './apply-pipeline';
import { checkStart } from './start-rule';

/**
 * Applies every entry, committed or not: a leader acknowledges a write before its followers learn
 * of the commit. The resulting state may contradict the cluster's, and must never rejoin it.
 */
export async function applyWholeLog(member: Parameters<typeof checkStart>[0]): Promise<void> {
  const confState = checkStart(member);
  const { stateMachine, wal } = member;
  const appliedIndex = stateMachine.applied().index;
  const lastIndex = wal.log.lastIndex();
  if (appliedIndex === lastIndex) return;
  await new Promise<void>((resolve, reject) => {
    const onApplied = (): void => {
      if (stateMachine.applied().index === lastIndex) resolve();
    };
    const pipeline = new ApplyPipeline({
      stateMachine,
      confState,
      mayDefer: () => false,
      pause: (resume) => void Promise.resolve().then(resume),
      syncCommit: () => Promise.resolve(),
      onApplied,
      onConfChange: onApplied,
      onFailure: reject,
    });
    pipeline.push(wal.log.entries((appliedIndex + 1) as Index, (lastIndex + 1) as Index, Infinity));
    pipeline.flush();
  });
}
