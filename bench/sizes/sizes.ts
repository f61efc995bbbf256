/**
 * `npm run bench -- sizes`: a store's start, backup, new member and writes by its size, beside
 * etcd. Filling takes most of the time, so `--dir` keeps the stores for later runs.
 */
import { join, resolve } from 'node:path';
import { Workspace } from '../../cluster-test/launch/workspace';
import { KV } from '../../store/etcd/proto';
import { formatSeconds, printTable, subjectsBeside, type Figure } from '../catch-up/sides';
import type { Member, Subject } from '../catch-up/member';
import type { Build } from '../harness/builds';
import { formatValue, printMachine } from '../harness/comparison';
import { putMany } from '../harness/keys';
import { ALL_KEYS, keyOf, keysOf, pairOf, VALUE_BYTES } from '../maintenance/data';
import { deleteAll, overwrite, writes } from './bulk';
import { GrowingCluster, STEP_MS_MAX } from './growing';

/** A size such as `2M` is that many million keys of 100 B. */
const MILLIONS = /^\d+(?:\.\d+)?M$/;
const SMALL_BYTES = 100;
const STARTS = 3;

/** What is measured of each store. */
export const SIZES_PARTS = {
  start,
  backup,
  member: newMember,
  writes,
  overwrite,
  delete: deleteAll,
} as const;

/** The stores of a run. */
export interface SizesOptions {
  readonly parts: readonly (keyof typeof SIZES_PARTS)[];
  /** Each is a number of GB, or of small keys as in `2M`. */
  readonly sizes: readonly string[];
  readonly directory: string | undefined;
  readonly beside: readonly Build[];
}

/** Prints the figures as they come, and then a table. Returns the exit code. */
export async function benchSizes(options: SizesOptions): Promise<number> {
  const subjects = subjectsBeside(options.beside);
  if (subjects === undefined) return 2;
  const invalid = options.sizes.find((size) => !MILLIONS.test(size) && !(Number(size) >= 0));
  if (invalid !== undefined) {
    console.error(`Invalid --sizes ${invalid}: a number of GB is needed, or of keys as in 2M`);
    return 2;
  }
  const columns = new Map<string, Map<string, string>>();
  for (const size of options.sizes) {
    for (const subject of subjects) {
      const column = columns.getOrInsertComputed(subject.name, () => new Map());
      for await (const [title, value] of measure(subject, size, options)) {
        const row = `${MILLIONS.test(size) ? `${size} keys` : `${size} GB`}: ${title}`;
        console.log(`${subject.name}, ${row}: ${value}`);
        column.set(row, value);
      }
    }
  }
  printMachine();
  printTable(columns);
  return 0;
}

async function* measure(
  subject: Subject,
  size: string,
  { parts, directory }: SizesOptions,
): AsyncGenerator<Figure> {
  const workspace = new Workspace('sizes');
  const name = `${subject.name.replaceAll(/[^\w.]+/g, '-')}-${size}`;
  const cluster = await GrowingCluster.found(
    subject,
    join(resolve(directory ?? workspace.directory), name),
  );
  try {
    const isSmall = MILLIONS.test(size);
    const keys = isSmall ? Math.round(parseFloat(size) * 1e6) : keysOf(Number(size) * 1e9);
    const valueBytes = isSmall ? SMALL_BYTES : VALUE_BYTES;
    const { client } = cluster.first;
    // An earlier run may have filled the store.
    if (keys > 0 && (await client.ask(KV.range, { key: keyOf(keys - 1) })).count === 0) {
      const rate = await putMany(client, keys, (at) => pairOf(at, valueBytes));
      if (parts.includes('overwrite')) yield ['filling', `${formatValue(rate)} keys/s`];
    }
    for (const part of parts) yield* SIZES_PARTS[part](cluster, keys, valueBytes);
  } finally {
    await cluster.close();
    await workspace.close();
  }
}

/** The median time from a kill's restart to a write and a read. Then that to the first count. */
async function* start({ first }: GrowingCluster, keys: number): AsyncGenerator<Figure> {
  const times: number[] = [];
  for (let round = 0; round < STARTS; round++) {
    await first.stop('SIGKILL');
    if (round === 0) first.peakAnonymousBytes = 0;
    const startMs = performance.now();
    first.restart();
    await first.ready(STEP_MS_MAX);
    await first.client.put(Buffer.from('/bench/started'), Buffer.from('1'));
    await first.client.get(keyOf(keys >> 1));
    times.push(performance.now() - startMs);
    await expectCount(first, keys);
  }
  yield ['start after a kill', formatSeconds(median(times))];
  yield [
    'peak anonymous memory of the starts',
    `${formatValue(first.peakAnonymousBytes / 1e6)} MB`,
  ];
}

async function* backup({ first }: GrowingCluster): AsyncGenerator<Figure> {
  const startMs = performance.now();
  await first.client.snapshot();
  yield ['backup', formatSeconds(performance.now() - startMs)];
}

async function* newMember(cluster: GrowingCluster): AsyncGenerator<Figure> {
  yield ['new member', formatSeconds(await cluster.add())];
  const member = cluster.members[1] as Member;
  await cluster.remove(member, await member.client.memberId());
}

async function expectCount({ client }: Member, keys: number): Promise<void> {
  const { count } = await client.ask(KV.range, { ...ALL_KEYS, countOnly: true });
  if (count !== keys) throw new Error(`The store counts ${count} keys instead of ${keys}`);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] as number;
}
