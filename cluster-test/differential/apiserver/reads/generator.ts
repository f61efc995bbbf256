/** Draws the cases of each family from a seed. */
import { SeededRandom, type Random } from '../../../../base/ports/random';
import { pathOf } from './collections';
import { chance } from './draw';
import { escaped, fieldSelector, valuesFor, type FilledCollection } from './field-selectors';
import { MAIN_RESOURCES, NAMESPACES, OWN_LABEL } from './fixtures';
import { labelSelector } from './label-selectors';
import { listOptions, liveOptions, watchOptions } from './options';
import { hasBrokenPages } from './outcome';
import type { Read } from './subject';

/** The percentage of the cases that each family gets. */
const SHARES = { labels: 33, fields: 33, lists: 22, watches: 9, 'live watches': 3 } as const;

/** A live watch is open during writes, whereas the others read a history that has ended. */
export type Family = keyof typeof SHARES;

export const FAMILIES = Object.keys(SHARES) as readonly Family[];

/** A request that every server gets. */
export interface ReadCase extends Read {
  readonly family: Family;
}

/** What the servers hold. */
export interface World {
  readonly collections: readonly FilledCollection[];
  /** The positions, among all writes, of the first and last in the main kinds' history. */
  readonly history: { readonly first: number; readonly last: number };
}

const ODD_PERCENT = 12;

function isMain({ resource }: FilledCollection): boolean {
  return MAIN_RESOURCES.includes(resource);
}

/** Leaves out default objects, which have other revisions on each server. */
function byFields(collection: FilledCollection, path: string, selector: string): ReadCase {
  const own = isMain(collection) ? [] : [['labelSelector', OWN_LABEL] as const];
  return { family: 'fields', path, parameters: [['fieldSelector', selector], ...own] };
}

/** Selects by every offered field with each value that it may have, and by an unknown field. */
function everyField({ collections }: World): readonly ReadCase[] {
  return collections.flatMap((collection) =>
    [...collection.offered, 'absent'].flatMap((field) => {
      const values = /^(metadata\.|absent)/.test(field) ? [] : valuesFor(collection, field);
      const terms = [`${field}!=`, ...values.map((value) => `${field}=${escaped(value)}`)];
      return terms.map((term) => byFields(collection, pathOf(collection), term));
    }),
  );
}

/** Watches each main kind from before its history, and so from before the cache of a CRD. */
function everyEarlyWatch({ collections }: World): readonly ReadCase[] {
  return collections.filter(isMain).flatMap((collection) =>
    ['$0', '$default'].map((start): ReadCase => ({
      family: 'watches',
      path: pathOf(collection),
      parameters: [
        ['watch', 'true'],
        ['resourceVersion', start],
      ],
    })),
  );
}

/** Leaves out a made-up token from a list whose later pages are not compared. */
function withoutForeignToken(read: ReadCase): ReadCase {
  if (!hasBrokenPages(read)) return read;
  return { ...read, parameters: read.parameters.filter(([name]) => name !== 'continue') };
}

function draw(family: Family, random: Random, { collections, history }: World): ReadCase {
  const anyKind = family === 'fields' && chance(random, 50);
  const collection = random.pick(anyKind ? collections : collections.filter(isMain));
  const isScoped = collection.isNamespaced && isMain(collection) && chance(random, 55);
  const namespace = random.pick([...NAMESPACES, NAMESPACES[0], NAMESPACES[0], 'absent']);
  const path = pathOf(collection, isScoped ? namespace : undefined);
  const revision = (): string =>
    chance(random, 15)
      ? '$now'
      : `$${history.first + random.below(history.last - history.first + 1)}`;
  const selectors = (oddPercent: number): Read['parameters'] => [
    ...(chance(random, 30) ? [['labelSelector', labelSelector(random, oddPercent)] as const] : []),
    ...(chance(random, 35)
      ? [['fieldSelector', fieldSelector(random, collection, oddPercent)] as const]
      : []),
  ];
  // Most selectors are tried on the caches as they are, which saves a trip to each store.
  const cheap = isMain(collection) && chance(random, 85) ? [['resourceVersion', '0'] as const] : [];
  switch (family) {
    case 'labels':
      return {
        family,
        path,
        parameters: [['labelSelector', labelSelector(random, ODD_PERCENT)], ...cheap],
      };
    case 'fields': {
      const read = byFields(collection, path, fieldSelector(random, collection, ODD_PERCENT));
      return { ...read, parameters: [...read.parameters, ...cheap] };
    }
    case 'lists': {
      const parameters = [...listOptions({ random, revision }), ...selectors(2)];
      return withoutForeignToken({ family, path, parameters });
    }
    case 'watches':
      return { family, path, parameters: [...watchOptions({ random, revision }), ...selectors(2)] };
    case 'live watches':
      return { family, path, parameters: [...liveOptions(random), ...selectors(0)] };
  }
}

/** `count` cases, and the fixed ones. A larger count only appends to each family. */
export function generateReads(seed: string, count: number, world: World): readonly ReadCase[] {
  const drawn = FAMILIES.flatMap((family) => {
    const random = new SeededRandom(seed).fork(family);
    const length = Math.ceil((count * SHARES[family]) / 100);
    return Array.from({ length }, () => draw(family, random, world));
  });
  return [...everyField(world), ...everyEarlyWatch(world), ...drawn];
}
