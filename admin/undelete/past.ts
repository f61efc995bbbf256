/** The past of a scope, as a running store or a backup has it. */
import type { KeyValue } from '../../store';
import { isTerminating, type Scope } from './kubernetes';

/** Revisions, both inclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** A version of a key, with a way to its earlier ones. */
export interface Stored {
  readonly keyValue: KeyValue;
  /** The key at a revision. Undefined if it did not exist, or if that revision is compacted. */
  readonly at: (revision: number) => Promise<KeyValue | undefined>;
}

/** A write with the version that it made, or a delete with the version that it ended. */
export interface Change extends Stored {
  readonly kind: 'put' | 'delete';
  readonly revision: number;
}

/** Everything that it yields is in the scope. It rejects revisions that it does not have. */
export interface Past {
  readonly scope: Scope;
  /** The changes of these revisions, in any order. It may leave out the puts of objects. */
  changes(span: Span, kinds: 'all' | 'deletes'): AsyncIterable<Change>;
  /** The keys at a revision. With `objects`, only Kubernetes' keys are sure to have their value. */
  keysAt(revision: number, values: 'all' | 'objects'): AsyncIterable<Stored>;
}

/**
 * Goes back to an object's last version without a `deletionTimestamp`, or else to the oldest that
 * is kept. `markedAt` is the revision of the earliest version that was seen to have one.
 */
export async function beforeTermination(
  scope: Scope,
  { keyValue, at }: Stored,
): Promise<{ readonly keyValue: KeyValue; readonly markedAt: number | undefined }> {
  let markedAt: number | undefined;
  while (isTerminating(scope, keyValue)) {
    markedAt = keyValue.modRevision;
    const earlier = await at(markedAt - 1);
    if (earlier === undefined) break;
    keyValue = earlier;
  }
  return { keyValue, markedAt };
}
