/** Tells from a stored object of Kubernetes whether its deletion has begun. */
import { hasField } from '../../base/protobuf';

const PROTOBUF_MAGIC = 'k8s\0';
/** The envelope's object, that object's ObjectMeta, and its `deletionTimestamp`. */
const TIMESTAMP_PATH = [2, 1, 9];

/** Whether it has a `deletionTimestamp`. False if the value is encrypted, or is no object. */
export function isTerminating(stored: Uint8Array): boolean {
  const value = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  try {
    if (value.toString('latin1', 0, PROTOBUF_MAGIC.length) === PROTOBUF_MAGIC) {
      return hasField(value.subarray(PROTOBUF_MAGIC.length), TIMESTAMP_PATH);
    }
    if (!value.includes('"deletionTimestamp"')) return false;
    const object = JSON.parse(value.toString()) as { metadata?: { deletionTimestamp?: unknown } };
    return typeof object.metadata?.deletionTimestamp === 'string';
  } catch {
    // Any client may have written any bytes.
    return false;
  }
}
