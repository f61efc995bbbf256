/** Reads a lease's attachment records from the engine. */
import { readAll, type EngineSnapshot, type KvEngine } from '../../engine';
import { decodeAttachment, leaseAttachmentBounds } from '../../mvcc';

/** The keys attached to a lease, in key order, from `snapshot` or else the latest state. */
export async function readAttachedKeys(
  engine: KvEngine,
  leaseId: string,
  snapshot?: EngineSnapshot,
): Promise<readonly Uint8Array[]> {
  const options = snapshot === undefined ? {} : { snapshot };
  const entries = await readAll(engine, leaseAttachmentBounds(leaseId), options);
  return entries.map(({ key, value }) => decodeAttachment(engine.location, key, value));
}
