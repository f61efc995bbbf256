/** Reads a lease's attachment records from the engine. */
import { chunksOf, type EngineSnapshot, type KvEngine } from '../../engine';
import { decodeAttachment, leaseAttachmentBounds, type SweepQueue } from '../../mvcc';
import { readCurrent } from '../read/current-column';

/** The keys attached to a lease, in key order and in chunks. Reads `snapshot`, if given. */
export async function* attachedKeyChunks(
  engine: KvEngine,
  sweeps: SweepQueue,
  leaseId: string,
  snapshot?: EngineSnapshot,
): AsyncGenerator<readonly Uint8Array[]> {
  // A deleted key keeps its attachment until its sweep reaches it.
  const isAttached = (key: Uint8Array): boolean =>
    sweeps.shadowKeyOf(key) === undefined ||
    readCurrent(engine, sweeps, key, snapshot)?.keyValue.leaseId === leaseId;
  const iterator = engine.iterate(leaseAttachmentBounds(leaseId), { snapshot });
  for await (const chunk of chunksOf(iterator)) {
    yield chunk
      .map(({ key, value }) => decodeAttachment(engine.location, key, value))
      .filter(isAttached);
  }
}
