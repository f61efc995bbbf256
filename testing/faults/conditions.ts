/**
 * Faults injected inside a cluster process. The harness writes them to a small file, which the hook
 * in the process (`condition-hooks.ts`) reads.
 */
import { renameSync, writeFileSync } from 'node:fs';

/** The environment variable that names a process's file. */
export const CONDITIONS_VARIABLE = 'KEELSON_CONDITIONS';

/** A process reads the file again when what it knows is older than this. */
export const FRESH_MS = 50;

/** The contents of the file. */
export interface Conditions {
  /** The offset of its wall clock. */
  readonly clockOffsetMs: number;
  /** How much longer each sync of the log takes. */
  readonly syncDelayMs: number;
  /** Whether syncs of the log fail, as on a broken disk. */
  readonly isSyncFailing: boolean;
  /** Seeds the random pauses of its threads; 0 for none. */
  readonly pauseSeed: number;
}

/** The conditions of a process without faults. */
export const SOUND: Conditions = {
  clockOffsetMs: 0,
  syncDelayMs: 0,
  isSyncFailing: false,
  pauseSeed: 0,
};

/** The conditions under several faults at once. Offsets and delays add up. */
export function combined(changes: readonly Partial<Conditions>[]): Conditions {
  return changes.reduce<Conditions>(
    (sum, { clockOffsetMs = 0, syncDelayMs = 0, isSyncFailing = false, pauseSeed }) => ({
      clockOffsetMs: sum.clockOffsetMs + clockOffsetMs,
      syncDelayMs: sum.syncDelayMs + syncDelayMs,
      isSyncFailing: sum.isSyncFailing || isSyncFailing,
      pauseSeed: pauseSeed ?? sum.pauseSeed,
    }),
    SOUND,
  );
}

/** Replaces the file atomically, so that a process never reads half of it. */
export function writeConditions(path: string, conditions: Conditions): void {
  writeFileSync(`${path}.tmp`, JSON.stringify(conditions));
  renameSync(`${path}.tmp`, path);
}
