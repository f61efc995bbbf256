/** Plays sequences on both servers, many at once, and collects the differences of each. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { featureGatesOf } from '../../../../apiserver/features';
import { valueAt } from '../../../../apiserver/machinery/fields';
import { inParallel } from '../../../../base/async/in-parallel';
import { digest } from '../play';
import { isUnexplained, type Finding } from '../run';
import type { ServerKind } from '../servers/keelson-up';
import type { ReferenceBinary } from '../servers/reference';
import { compareSequence, type SequenceComparison } from './compare';
import { generateSequences } from './generator';
import { mask } from './masks';
import { observeKeelson, observeReference, type ObservedServer } from './observed-server';
import { namespaceOf, play, type Transcript } from './play';
import type { Sequence } from './sequence';
import { loadTargets, type Target } from './targets';

/** A sequence takes a step each second, so this many keep the servers busy. */
const SEQUENCES_AT_ONCE = 250;

/** Which sequences to run. */
export interface SequenceOptions {
  readonly seed: string;
  readonly count: number;
  readonly kind: ServerKind;
  readonly isWanted?: (sequence: Sequence) => boolean;
  /** Where kube-apiserver's transcripts are kept; nowhere by default. */
  readonly cache?: string | undefined;
  /** Whether a sequence with a difference is played again, which tells a race from a rule. */
  readonly confirms?: boolean;
}

/** The comparison of one sequence. */
export interface SequenceResult extends SequenceComparison {
  readonly sequence: Sequence;
  /** For each step, the state before it and kube-apiserver's status code, as in `absent 404`. */
  readonly reached: readonly string[];
  /** The unexplained findings of a first attempt, if the second had none. */
  readonly unconfirmed: readonly Finding[];
}

/** keelson serves the version of `binary`. */
export async function compareSequences(
  binary: ReferenceBinary,
  { seed, count, kind, isWanted = () => true, cache, confirms = true }: SequenceOptions,
): Promise<readonly SequenceResult[]> {
  const results = new Map<Sequence, SequenceResult>();
  await withServers(binary, { kind, cache }, async (servers, targets) => {
    const sequences = generateSequences(seed, count, targets).filter(isWanted);
    await inParallel(sequences, SEQUENCES_AT_ONCE, async (sequence) => {
      results.set(sequence, await attempt(servers, sequence, 0));
    });
  });
  const differing = [...results.values()].filter(({ findings }) => findings.some(isUnexplained));
  if (!confirms || differing.length === 0) return [...results.values()];
  // The first attempt may have left an object that cannot be deleted, and that holds an address.
  await withServers(binary, { kind, cache }, (servers) =>
    inParallel(differing, SEQUENCES_AT_ONCE / 5, async (first) => {
      const again = await attempt(servers, first.sequence, 1);
      const unconfirmed = again.findings.some(isUnexplained) ? [] : first.findings;
      results.set(first.sequence, { ...again, unconfirmed: unconfirmed.filter(isUnexplained) });
    }),
  );
  return [...results.values()];
}

interface Servers {
  readonly keelson: ObservedServer;
  readonly reference: Reference;
}

async function withServers(
  binary: ReferenceBinary,
  { kind, cache }: Pick<SequenceOptions, 'kind' | 'cache'>,
  use: (servers: Servers, targets: readonly Target[]) => Promise<unknown>,
): Promise<void> {
  const keelson = await observeKeelson(binary.version, kind);
  let reference: Reference | undefined;
  try {
    const gates = featureGatesOf({ kubernetesVersion: binary.version });
    const targets = await loadTargets(keelson, gates);
    reference = new Reference(binary, targets, cache);
    await use({ keelson, reference }, targets);
  } finally {
    await Promise.all([keelson.close(), reference?.close()]);
  }
}

async function attempt(
  { keelson, reference }: Servers,
  sequence: Sequence,
  number: number,
): Promise<SequenceResult> {
  const [ours, theirs] = await Promise.all([
    play(keelson, sequence, number),
    reference.play(sequence, number),
  ]);
  const namespace = namespaceOf(sequence, number);
  const masked = [mask(sequence, ours, namespace), mask(sequence, theirs, namespace)] as const;
  const comparison = compareSequence(sequence, ...masked);
  return { ...comparison, sequence, reached: statesOf(theirs), unconfirmed: [] };
}

function statesOf(transcript: Transcript): readonly string[] {
  let state = 'absent';
  let lives = 0;
  return transcript.map((record) => {
    const reached = record === null ? '' : `${state} ${record.response.code}`;
    const last = record?.events.at(-1);
    if (last === undefined) return reached;
    if (state === 'absent' || state === 'deleted') lives += 1;
    if (last['type'] === 'DELETED' || last['object'] === null) state = 'deleted';
    else if (valueAt(last, 'object', 'metadata', 'deletionTimestamp')) state = 'terminating';
    else state = lives > 1 ? 'recreated' : 'present';
    return reached;
  });
}

/** kube-apiserver's transcripts, from the cache where possible. It starts on the first miss. */
class Reference {
  readonly #binary: ReferenceBinary;
  readonly #targets: readonly Target[];
  readonly #cache: string | undefined;
  #server: Promise<ObservedServer> | undefined;

  constructor(binary: ReferenceBinary, targets: readonly Target[], cache: string | undefined) {
    this.#binary = binary;
    this.#targets = targets;
    this.#cache = cache;
    if (cache !== undefined) mkdirSync(cache, { recursive: true });
  }

  async play(sequence: Sequence, number: number): Promise<Transcript> {
    const name = `${digest([this.#binary.version, sequence, number])}.json`;
    const file = this.#cache === undefined ? undefined : join(this.#cache, name);
    if (file !== undefined && existsSync(file)) {
      return JSON.parse(readFileSync(file, 'utf8')) as Transcript;
    }
    const transcript = await play(await (this.#server ??= this.#start()), sequence, number);
    if (file !== undefined) writeFileSync(file, JSON.stringify(transcript));
    return transcript;
  }

  async close(): Promise<void> {
    await (await this.#server)?.close();
  }

  async #start(): Promise<ObservedServer> {
    const server = await observeReference(this.#binary);
    await server.install(this.#targets);
    return server;
  }
}
