/**
 * Reads again the files that a process follows outside its data directory, such as certificates.
 * Their volume may hang, and a call that hangs keeps one of libuv's few threads for good. So all
 * these reads take turns, and each follower has at most one waiting.
 */
import { readFile } from 'node:fs/promises';

let last: Promise<unknown> = Promise.resolve();

/** Reads a file after the reads that were asked for earlier. */
export function readSideFile(path: string): Promise<Buffer> {
  const reading = last.then(() => readFile(path));
  last = reading.then(
    () => undefined,
    () => undefined,
  );
  return reading;
}
