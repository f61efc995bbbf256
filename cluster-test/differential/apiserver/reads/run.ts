/** Sends each case to all servers at once, and compares their outcomes with the real one's. */
import { setTimeout as sleep } from 'node:timers/promises';
import pMap from 'p-map';
import { allowanceFor, type Expected } from './allowed-differences';
import type { Stream } from './connection';
import { equivalentsOf, type Equivalent } from './equivalents';
import { liveWrites } from './fixtures';
import type { ReadCase } from './generator';
import { listOutcome, parameterOf, watchOutcome, type Outcome } from './outcome';
import type { Subject } from './subject';

/** The servers, all with the same objects. */
export interface Subjects {
  readonly real: Subject;
  readonly test: Subject;
  readonly durable: Subject;
}

/** How one of keelson's servers differed. */
export interface Mismatch {
  readonly server: string;
  readonly lines: readonly string[];
  /** The reason for which it is allowed, if it is. */
  readonly allowance: string | undefined;
}

/** The comparison of one case. */
export interface ReadResult {
  readonly read: ReadCase;
  readonly real: readonly string[];
  readonly mismatches: readonly Mismatch[];
}

type Each<T> = Readonly<Record<keyof Subjects, T>>;

const LISTS_AT_ONCE = 100;
const WATCHES_AT_ONCE = 300;
const REPEATS_AT_ONCE = 10;
/** An open watch has no end to wait for. It is complete once all servers have agreed this long. */
const QUIET_MS = 400;
const DISAGREEMENT_MS_MAX = 8_000;

/** Runs a function for each server, concurrently. */
export async function onEach<T>(
  subjects: Subjects,
  run: (subject: Subject) => Promise<T>,
): Promise<Each<T>> {
  const [real, test, durable] = await Promise.all([
    run(subjects.real),
    run(subjects.test),
    run(subjects.durable),
  ]);
  return { real, test, durable };
}

/** Whether a result fails the run. */
export function isUnexplained({ mismatches }: ReadResult): boolean {
  return mismatches.some(({ allowance }) => allowance === undefined);
}

/** Compares outcomes. Every line must be equal. */
export function resultOf(
  read: ReadCase,
  outcomes: Each<Outcome>,
  expected: readonly Expected[],
): ReadResult {
  const { real } = outcomes;
  const mismatches = (['test', 'durable'] as const)
    .filter((server) => outcomes[server].lines.join('\n') !== real.lines.join('\n'))
    .map((server) => ({
      server,
      lines: outcomes[server].lines,
      allowance: allowanceFor(server, read, outcomes[server], expected),
    }));
  return { read, real: real.lines, mismatches };
}

/** The timeout of a watch that is read to its end; 0 for one that stays open. */
function timeoutMsOf(read: ReadCase): number {
  const seconds = Number(parameterOf(read, 'timeoutSeconds'));
  return seconds > 0 && seconds < 10 ? seconds * 1000 : 0;
}

/** An equivalent watch on the real server. */
interface EquivalentWatch extends Equivalent {
  readonly stream: Stream;
}

/** One watch on each server, and its equivalents. */
class Watches {
  readonly #subjects: Subjects;
  readonly #read: ReadCase;
  readonly #streams: Each<Stream>;
  readonly #equivalents: readonly EquivalentWatch[];

  static async open(subjects: Subjects, read: ReadCase): Promise<Watches> {
    const streams = await onEach(subjects, (each) => each.connection.open(each.urlOf(read)));
    const { real } = subjects;
    const equivalents = await Promise.all(
      equivalentsOf(read).map(async (each) => ({
        ...each,
        stream: await real.connection.open(real.urlOf(each)),
      })),
    );
    return new Watches(subjects, read, streams, equivalents);
  }

  private constructor(
    subjects: Subjects,
    read: ReadCase,
    streams: Each<Stream>,
    equivalents: readonly EquivalentWatch[],
  ) {
    this.#subjects = subjects;
    this.#read = read;
    this.#streams = streams;
    this.#equivalents = equivalents;
  }

  /** Waits until the servers have ended their streams, or agree and are quiet, or time is up. */
  async settled(): Promise<ReadResult> {
    const streams = this.#allStreams();
    const ended = Promise.all(streams.map((stream) => stream.ended)).then(() => true);
    const sizeOf = (): number => streams.reduce((sum, { text }) => sum + text.length, 0);
    const timeoutMs = timeoutMsOf(this.#read);
    for (let waitedMs = QUIET_MS; ; waitedMs += QUIET_MS) {
      const size = sizeOf();
      const hasEnded = await Promise.race([ended, sleep(QUIET_MS, false)]);
      if (hasEnded || waitedMs > timeoutMs + DISAGREEMENT_MS_MAX) return this.#result();
      if (waitedMs <= timeoutMs || sizeOf() !== size) continue;
      const result = this.#result();
      if (!isUnexplained(result)) return result;
    }
  }

  close(): void {
    for (const stream of this.#allStreams()) stream.close();
  }

  #allStreams(): readonly Stream[] {
    return [...Object.values(this.#streams), ...this.#equivalents.map(({ stream }) => stream)];
  }

  #result(): ReadResult {
    const outcome = (server: keyof Subjects): Outcome =>
      watchOutcome(this.#subjects[server], this.#read, this.#streams[server]);
    const outcomes = { real: outcome('real'), test: outcome('test'), durable: outcome('durable') };
    const expected = this.#equivalents.map((each) => ({
      ...each,
      ...watchOutcome(this.#subjects.real, each, each.stream),
    }));
    return resultOf(this.#read, outcomes, expected);
  }
}

async function compareList(subjects: Subjects, read: ReadCase): Promise<ReadResult> {
  const expecting = equivalentsOf(read).map(async (each) => ({
    ...each,
    ...(await listOutcome(subjects.real, each)),
  }));
  const [outcomes, expected] = await Promise.all([
    onEach(subjects, (subject) => listOutcome(subject, read)),
    Promise.all(expecting),
  ]);
  return resultOf(read, outcomes, expected);
}

/**
 * Repeats the watches that differed and had a short timeout, a few at a time. Among hundreds of
 * streams, any of the servers may reach a timeout of a second before it has sent its events.
 */
async function repeatTimed(
  results: readonly ReadResult[],
  watch: (read: ReadCase) => Promise<ReadResult>,
): Promise<readonly ReadResult[]> {
  const isDue = (result: ReadResult): boolean =>
    isUnexplained(result) && timeoutMsOf(result.read) > 0;
  const due = results.filter(isDue).map(({ read }) => read);
  return [
    ...results.filter((each) => !isDue(each)),
    ...(await pMap(due, watch, { concurrency: REPEATS_AT_ONCE })),
  ];
}

/** Opens watches in rounds, and in each round writes while they are open. */
async function runLive(
  subjects: Subjects,
  reads: readonly ReadCase[],
): Promise<readonly ReadResult[]> {
  const results: ReadResult[] = [];
  for (let round = 0; round * WATCHES_AT_ONCE < reads.length; round++) {
    const batch = reads.slice(round * WATCHES_AT_ONCE, (round + 1) * WATCHES_AT_ONCE);
    const paths = new Set(batch.map(({ path }) => path));
    await onEach(subjects, (subject) => subject.catchUp([...paths]));
    const watches = await Promise.all(batch.map((read) => Watches.open(subjects, read)));
    // Without a cache, kube-apiserver reads the initial state after it has sent the headers.
    await Promise.all(watches.map((each) => each.settled()));
    await onEach(subjects, (subject) => subject.write(liveWrites(round)));
    results.push(...(await Promise.all(watches.map((each) => each.settled()))));
    for (const each of watches) each.close();
  }
  return results;
}

/**
 * Runs all cases. Watches come first, while a durable server still resumes from before its caches.
 * Live watches come last, because their writes extend the history.
 */
export async function runReads(
  subjects: Subjects,
  reads: readonly ReadCase[],
): Promise<readonly ReadResult[]> {
  const list = (read: ReadCase): Promise<ReadResult> => compareList(subjects, read);
  const watch = async (read: ReadCase): Promise<ReadResult> => {
    const watches = await Watches.open(subjects, read);
    return watches.settled().finally(() => watches.close());
  };
  const of = (...families: readonly ReadCase['family'][]): readonly ReadCase[] =>
    reads.filter(({ family }) => families.includes(family));
  return [
    ...(await repeatTimed(
      await pMap(of('watches'), watch, { concurrency: WATCHES_AT_ONCE }),
      watch,
    )),
    ...(await pMap(of('lists', 'labels', 'fields'), list, { concurrency: LISTS_AT_ONCE })),
    ...(await runLive(subjects, of('live watches'))),
  ];
}
