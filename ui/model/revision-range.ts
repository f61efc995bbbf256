/** Decides which two revisions of an object to compare. */
import type { Change } from '../../apiserver/control/inspection/contract';
import { parseRevision, type Route } from './route';

/** Equal ends select one state. */
export interface RevisionRange {
  readonly from: number;
  readonly to: number;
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
