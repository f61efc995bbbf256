/**
 * The time that each test file took. `tools/test/timings.txt` is committed, so that every machine
 * has the same quick tests and shards. Each run saves a copy with its own figures in `.tap/`.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** Seconds of one run of a file. The CPU time includes the processes that the file waited for. */
export interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** Timings by the path of the test file. */
export type Timings = ReadonlyMap<string, Timing>;

const COMMITTED = 'tools/test/timings.txt';
const LOCAL = '.tap/timings.txt';
const HEADER = '# Wall seconds, CPU seconds and file. To update: cp .tap/timings.txt tools/test/';

function read(path: string): Timings {
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  return new Map(
    [...text.matchAll(/^ *([\d.]+) +([\d.]+) +(\S+)/gm)].map(([, wall, cpu, file = '']) => [
      file,
      { seconds: Number(wall), cpuSeconds: Number(cpu) },
    ]),
  );
}

/** The timings in the repository. */
export function committedTimings(): Timings {
  return read(COMMITTED);
}

/** The committed timings, with this machine's in place of those that it has measured. */
export function latestTimings(): Timings {
  return new Map([...read(COMMITTED), ...read(LOCAL)]);
}

/** Saves the latest timings of `tests`, after adding `measured`. */
export function saveTimings(measured: Timings, tests: readonly string[]): void {
  const timings = new Map([...latestTimings(), ...measured]);
  const column = (seconds: number): string => seconds.toFixed(1).padStart(6);
  const lines = tests.flatMap((file) => {
    const timing = timings.get(file);
    return timing ? `${column(timing.seconds)} ${column(timing.cpuSeconds)}  ${file}\n` : [];
  });
  writeFileSync(LOCAL, `${HEADER}\n${lines.join('')}`);
}

/** Files without a timing first, then the slowest, so that none is left running at the end. */
export function slowestFirst(files: readonly string[], timings: Timings): string[] {
  const secondsOf = (file: string): number => timings.get(file)?.seconds ?? Number.MAX_VALUE;
  return files.toSorted((a, b) => secondsOf(b) - secondsOf(a));
}
