/** The position of the sweeps and the layout, which a batch of entries and a slice both write. */
import {
  META_KEYS,
  putMetaCounter,
  putSweeping,
  type RecordSink,
  type RecordWriter,
} from '../../mvcc';
import type { SweepPosition } from './sweep-slice';

/** The meta records that an apply or a slice may change. */
export interface StoredPosition extends SweepPosition {
  /** The layout in `meta.schema`. */
  readonly schema: number;
}

/** Writes the sweep position and the layout, as far as they have changed. */
export function putPosition(
  writer: RecordWriter,
  sink: RecordSink,
  before: StoredPosition,
  after: StoredPosition,
): void {
  if (before.sweeps === after.sweeps && before.schema === after.schema) return;
  putSweeping(writer, sink, after.sweeps, after.schema);
  putMetaCounter(writer, sink, META_KEYS.schema, after.schema);
}
