/** The keys that go with a lease, as the engine knows them. */
import { readAll, type EngineSnapshot, type KvEngine } from '../../engine';
import { decodeAttachment, leaseAttachmentBounds } from '../../mvcc';

/** Keys attached to a lease, in their order; of the engine's present without a snapshot. */
export async function readAttachedKeys(
  engine: KvEngine,
  leaseId: string,
  snapshot?: EngineSnapshot,
): Promise<readonly Uint8Array[]> {
  const options = snapshot === undefined ? {} : { snapshot };
  const entries = await readAll(engine, leaseAttachmentBounds(leaseId), options);
  return entries.map(({ key, value }) => decodeAttachment(engine.location, key, value));
}
