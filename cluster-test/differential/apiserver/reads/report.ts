/** Describes the results of the generated reads. */
import { pathOf } from './collections';
import { FAMILIES, type ReadCase, type World } from './generator';
import { isUnexplained, type ReadResult } from './run';

const EXAMPLES_MAX = 2;

/** A case as one line, which `--grep` matches. */
export function describeRead({ family, path, parameters }: ReadCase): string {
  const query = parameters.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return `${family}: ${path} ${query.join(' ')}`;
}

/** The unexplained differences, grouped by the first lines that differ, with the shortest cases. */
export function describeDifferences(results: readonly ReadResult[]): readonly string[] {
  const groups = new Map<string, string[]>();
  for (const { read, real, mismatches } of results) {
    const unexplained = mismatches.filter(({ allowance }) => allowance === undefined);
    const [first] = unexplained;
    if (first === undefined) continue;
    const { lines } = first;
    const at = [...lines, ''].findIndex((line, i) => line !== real[i]);
    const pair = [lines[at] ?? '(nothing)', real[at] ?? '(nothing)'];
    const servers = unexplained.map(({ server }) => server).join(' and ');
    const shape = pair.map((line) => line.replace(/(["']).*\1|\$\d+|\S*\/.*/g, '').slice(0, 70));
    const key = JSON.stringify([servers, shape]);
    const example = `${describeRead(read)}\n    line ${at}, ${servers}: ${pair.join('\n    real: ')}`;
    groups.getOrInsert(key, []).push(example);
  }
  return [...groups.values()].map((examples) => {
    const shortest = examples.sort((a, b) => a.length - b.length).slice(0, EXAMPLES_MAX);
    return `${examples.length} like\n  ${shortest.join('\n  ')}`;
  });
}

/** The offered fields that no object fills, other than a cluster-scoped kind's namespace. */
export function unfilledFields({ collections }: World): readonly string[] {
  return collections.flatMap((collection) =>
    collection.unfilled
      .filter((field) => collection.isNamespaced || field !== 'metadata.namespace')
      .map((field) => `${pathOf(collection)} ${field}`),
  );
}

/** The counts by family, and those of the allowed differences. */
export function describeTotals(world: World, results: readonly ReadResult[]): readonly string[] {
  const { collections } = world;
  const offered = collections.flatMap((each) => each.offered).length;
  const rejected = collections.flatMap((each) => each.rejected).length;
  const allowances = results.flatMap(({ mismatches }) =>
    mismatches.flatMap((m) => m.allowance ?? []),
  );
  return [
    `${collections.length} collections offer ${offered} of ${offered + rejected} tried fields`,
    ...unfilledFields(world).map((field) => `empty in every object: ${field}`),
    ...FAMILIES.map((family) => {
      const own = results.filter(({ read }) => read.family === family);
      const failed = own.filter(({ real }) => real[0]?.startsWith('200') !== true).length;
      const differing = own.filter(isUnexplained).length;
      return `${family}: ${own.length} cases, ${failed} rejected, ${differing} differ`;
    }),
    ...[...new Set(allowances)].map((reason) => {
      const { length } = allowances.filter((each) => each === reason);
      return `allowed in ${length} cases: ${reason}`;
    }),
  ];
}
