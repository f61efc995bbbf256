/** The sizes of stored versions, which `keelson du` reads instead of their values. */
import type { KeyRange, KeyValue, Revision } from './kv';

/** One version of a key. */
export interface VersionSize {
  readonly key: Uint8Array;
  readonly valueBytes: number;
  readonly version: number;
  /** The revision that replaced or deleted it; 0 if it is current. */
  readonly endRevision: number;
}

/** Asks for a page of a range's current versions, or of its history. */
export interface SizesRequest {
  readonly range: KeyRange;
  readonly isHistory: boolean;
  /** Skips newer versions of the key `range.start` in the history. 0 skips none. */
  readonly startRevision: number;
  /** Leaves out all later changes. By default the latest. */
  readonly revision?: Revision | undefined;
}

/** Versions in key order, and newest first. Even an empty page may have a next one. */
export interface SizesPage {
  readonly compactRevision: number;
  readonly versions: readonly VersionSize[];
  readonly next: { readonly start: Uint8Array; readonly startRevision: number } | undefined;
}

/** A version with its value. A current one has no `supersededMain`. */
export interface StoredVersion {
  readonly keyValue: KeyValue;
  readonly supersededMain?: number;
}

/** Drops the value. */
export function sizeOf({ keyValue, supersededMain = 0 }: StoredVersion): VersionSize {
  const { key, value, version } = keyValue;
  return { key, valueBytes: value.length, version, endRevision: supersededMain };
}
