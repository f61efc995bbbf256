/** Reads a snapshot stream of layouts 1 to 4 into a stream of today's layout. */
import type { KvEngine } from '../engine';
import { putOwnRecords, StateStore } from '../state';
import { LegacySnapshotCheck } from './snapshot-check';
import { StateWriter } from './state-writer';

const PIECE_BYTES = 1024 * 1024;

/** A stream of today's format, which can be read many times. */
export interface UpgradedSnapshot {
  readonly header: Uint8Array;
  readonly pieces: () => AsyncIterable<Uint8Array>;
}

/**
 * Verifies an old stream, and converts it in the empty engine `scratch`. The result can be read
 * until the caller closes that engine.
 */
export async function upgradeSnapshot(
  old: {
    readonly header: Uint8Array;
    readonly pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  },
  scratch: KvEngine,
): Promise<UpgradedSnapshot> {
  const check = new LegacySnapshotCheck(old.header);
  const { clusterId } = check.header;
  const writer = new StateWriter(scratch);
  try {
    for await (const piece of old.pieces) {
      check.look(piece, (entry, change) => writer.add(entry, change));
      await writer.bulk.startWrite();
    }
    check.finish();
    await writer.finish(check.translator, clusterId, putOwnRecords);
  } finally {
    await writer.bulk.idle();
  }
  const state = await StateStore.open({ engine: scratch, clusterId });
  const first = state.export('backup');
  const { header } = await first.meta().finally(() => first.close());
  return { header, pieces: () => piecesOf(state) };
}

async function* piecesOf(state: StateStore): AsyncGenerator<Uint8Array> {
  const source = state.export('backup');
  try {
    for (;;) {
      const piece = await source.next(PIECE_BYTES);
      if (piece === undefined) return;
      yield piece;
    }
  } finally {
    source.close();
  }
}
