/** Decides which two revisions of an object to compare. */
import type { Change, ObjectHistory } from '../../apiserver/control/inspection/contract';
import { parseRevision, type Route } from './route';

/** Equal ends select one state. */
export interface RevisionRange {
  readonly from: number;
  readonly to: number;
}

/** The revisions that the route selects on newer and on older pages of a history, newest first. */
export function selectedElsewhere(
  { items, next }: Pick<ObjectHistory, 'items' | 'next'>,
  route: Pick<Route, 'before' | 'from' | 'to'>,
): Record<'newer' | 'older', number[]> {
  const ends = new Set([route.from, route.to].flatMap((text) => parseRevision(text) ?? []));
  const selected = [...ends].sort((a, b) => b - a);
  const before = parseRevision(route.before) ?? Infinity;
  const oldest = next === undefined ? 0 : (items[0]?.revision ?? next);
  return {
    newer: selected.filter((revision) => revision >= before),
    older: selected.filter((revision) => revision < oldest),
  };
}

/** `to` defaults to the newest of `changes` (given oldest first), and `from` to the one before. */
export function selectRevisions(
  changes: readonly Pick<Change, 'type' | 'revision'>[],
  route: Pick<Route, 'from' | 'to'>,
): RevisionRange | undefined {
  const to = parseRevision(route.to) ?? changes.at(-1)?.revision;
  if (to === undefined) return undefined;
  const index = changes.findIndex(({ revision }) => revision === to);
  const isBaseline = changes[index]?.type === 'BASELINE';
  const previous = isBaseline ? to : (changes[index - 1]?.revision ?? to - 1);
  return { from: parseRevision(route.from) ?? previous, to };
}
