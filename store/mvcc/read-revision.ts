/** Which revisions can be read. */
import { storeError, type StoreError } from '../errors';
import type { Revision } from '../kv';

/** The bounds of readable history, as `StagedState` and engine views provide them. */
export interface KnownRevisions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
}

/**
 * The error for a read at an unavailable `revision`; 0 is the latest. The current revision is
 * always readable, even if a compaction under a NOSPACE alarm has discarded all history up to it.
 */
export function checkReadRevision(
  revision: Revision,
  known: KnownRevisions,
): StoreError | undefined {
  if (revision === 0 || revision === known.revision) return undefined;
  if (revision < known.compactRevision) return compactedError(revision, known);
  if (revision > known.revision) return futureError(revision, known);
  return undefined;
}

/** The error for a revision below the compact revision. */
export function compactedError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_COMPACTED',
    `Revision ${String(revision)} has been compacted: the oldest available revision ` +
      `is ${String(known.compactRevision)}`,
    { details: detailsOf(known) },
  );
}

/** The error for a revision above the current one. */
export function futureError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_FUTURE_REVISION',
    `Revision ${String(revision)} is a future revision: the current revision ` +
      `is ${String(known.revision)}`,
    { details: detailsOf(known) },
  );
}

/** etcd reports these with an error too, so that a client can resume from them. */
function detailsOf({ revision, compactRevision }: KnownRevisions): Record<string, number> {
  return { currentRevision: revision, compactRevision };
}
