/**
 * What keelson notes in an etcd snapshot that it writes, as a marker and a line of JSON. It is
 * outside the buckets: there it would pass into etcd's own snapshots, and describe an older state.
 */
import type { LogMarks } from '../../store/founding';
import type { BackupLineage } from '../file/lineage';
import { NOTE_OFFSET } from './bbolt-writer';

/** The state that a file was written from. */
export interface Origin {
  readonly clusterId: string;
  readonly madeMs: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  /** One for each member. Absent up to 0.9.0. */
  readonly logs?: LogMarks;
  /** Only its last term, which is enough to know it as an ancestor. Absent up to 0.10.0. */
  readonly lineage?: BackupLineage | undefined;
  /** The member had no leader. Only releases up to 0.9.0 sent such a file. */
  readonly mayBeStale?: boolean;
}

/** The bytes at the start of a file that include the note. */
export const ORIGIN_END = 4096;

const MARKER = 'keelson backup ';
/** Each takes 36 of the note's 3584 bytes. */
const LOGS_MAX = 64;

export function encodeOrigin(origin: Origin): Uint8Array {
  const lineage = origin.lineage && {
    ...origin.lineage,
    starts: origin.lineage.starts.slice(0, 1),
  };
  const noted = { ...origin, logs: origin.logs?.slice(0, LOGS_MAX), lineage };
  return Buffer.from(`${MARKER}${JSON.stringify(noted)}\n`);
}

/** Whether keelson wrote the file that begins with `head`, in Latin-1. */
export function hasOrigin(head: string): boolean {
  return head.startsWith(MARKER, NOTE_OFFSET);
}

/** Decodes the note. A damaged one may throw a `SyntaxError`. */
export function decodeOrigin(head: string): Origin {
  const start = NOTE_OFFSET + MARKER.length;
  return JSON.parse(head.slice(start, head.indexOf('\n', start))) as Origin;
}
