/** How a worker process reports to the test runner. */
import { join } from 'node:path';

/** The worker writes a line to this file descriptor when it moves on to its next file. */
export const PROGRESS_DESCRIPTOR = 3;

/** A file's TAP stream, or what the process that began with that file has printed. */
export function logPath(file: string, kind: 'tap' | 'out'): string {
  return join('.tap', 'results', `${file}.${kind}`);
}
