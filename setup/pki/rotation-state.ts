/**
 * `pki/rotation.json`: the last step of a CA rotation that was begun in a directory.
 *
 *   trust     new CAs and a new service account key are accepted beside the old ones
 *   reissue   they sign, and every certificate is replaced
 *   drop      the old ones are no longer accepted
 */
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { readOptionalFile, writePrivateFile } from '../data-dir/data-directory';

/** In order. */
export const ROTATION_STEPS = ['trust', 'reissue', 'drop'] as const;

/** Names a step. */
export type RotationStep = (typeof ROTATION_STEPS)[number];

/** The contents of the file. */
export interface RotationState {
  readonly step: RotationStep;
  /** False until all of the step's files are written. */
  readonly isComplete: boolean;
}

const FILE = 'rotation.json';

/** Undefined if the CAs in the `pki/` directory were never rotated. */
export function readRotationState(directory: string): RotationState | undefined {
  const file = join(directory, FILE);
  const text = readOptionalFile(file);
  if (text === undefined) return undefined;
  try {
    const { step, isComplete } = JSON.parse(text) as RotationState;
    if (ROTATION_STEPS.includes(step) && typeof isComplete === 'boolean') {
      return { step, isComplete };
    }
    throw new Error('a field is missing or invalid');
  } catch (error) {
    throw new CommandError(
      `${file} is corrupt (${(error as Error).message}). Restore it from a backup, or delete it ` +
        'and start again with keelson certs rotate trust.',
    );
  }
}

/** Replaces the file in one step. */
export function writeRotationState(directory: string, state: RotationState): void {
  writePrivateFile(join(directory, FILE), `${JSON.stringify(state)}\n`);
}

/** The step to run now: an interrupted one again, or the one after the last. */
export function nextStep(state: RotationState | undefined): RotationStep {
  if (state === undefined) return 'trust';
  if (!state.isComplete) return state.step;
  return ROTATION_STEPS[ROTATION_STEPS.indexOf(state.step) + 1] ?? 'trust';
}
