/** Takes the snapshot that a leader sends: the files of a large state, or else its records. */
import { randomHexId } from '../../../base/encoding/hex-id';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { describeWithCauses } from '../../../base/thrown';
import type { SnapshotMeta, StateSnapshot } from '../../../raft';
import type { EngineSet } from '../../engine';
import { FileExport, type SnapshotHeader, type StateStore } from '../../state';

export interface TakeSnapshotOptions {
  readonly engines: EngineSet;
  readonly random: Random;
  readonly logger?: Logger | undefined;
  readonly isFallback: boolean;
  readonly signal: AbortSignal | undefined;
  /** Gets the failure of a read, and throws it. */
  readonly onError: (error: unknown) => never;
}

type Content = Omit<StateSnapshot, 'id' | 'meta'> & Pick<SnapshotHeader, 'applied'>;

/** Waits until the state has passed its check (S75). The caller closes the snapshot. */
export async function takeSnapshot(
  current: StateStore,
  options: TakeSnapshotOptions,
): Promise<StateSnapshot> {
  const { random, signal, onError } = options;
  if (current.checks.received.isUnchecked) {
    options.logger?.info(
      'a snapshot waits until this member has verified the one that it received',
    );
    await current.checks.received.finish(signal);
  }
  const files = options.isFallback ? undefined : await filesOf(current, options);
  const { applied, ...content } = files ?? (await recordsOf(current, signal));
  const { index, term, configuration } = applied;
  return {
    ...content,
    id: randomHexId(random),
    meta: { index, term, confState: configuration } as unknown as SnapshotMeta,
    next: (bytesMax) => content.next(bytesMax).catch(onError),
  };
}

/** Undefined if the records must do. */
async function filesOf(
  state: StateStore,
  { engines, logger, signal }: TakeSnapshotOptions,
): Promise<Content | undefined> {
  signal?.throwIfAborted();
  // Records are verified before they replace a state, and carry nothing that was removed.
  const isSuspect = state.alarms().some(({ kind }) => kind === 'corrupt');
  if (isSuspect || state.retainer.passes.erasing.aborted) return undefined;
  const { filesBytesMin } = state.tuning;
  if (filesBytesMin > 0 && (await state.sizeBytes()) < filesBytesMin) return undefined;
  try {
    const source = await FileExport.open(engines, state.fileSource, signal);
    const { applied, bytes } = source.described;
    return {
      applied,
      header: source.header,
      hasFallback: true,
      estimateBytes: () => bytes,
      next: (bytesMax) => source.next(bytesMax),
      close: source.close,
    };
  } catch (error) {
    signal?.throwIfAborted();
    logger?.warn("cannot send the state's files", { cause: describeWithCauses(error) });
    return undefined;
  }
}

async function recordsOf(state: StateStore, signal: AbortSignal | undefined): Promise<Content> {
  signal?.throwIfAborted();
  const source = state.export();
  const close = (): void => source.close();
  signal?.addEventListener('abort', close);
  const { applied, header } = await source
    .meta()
    .finally(() => signal?.removeEventListener('abort', close));
  return {
    applied,
    header,
    estimateBytes: () => source.estimatedBytes,
    next: (bytesMax) => source.next(bytesMax),
    close,
  };
}
