/** Runs asynchronous work over many items with bounded concurrency. */
import { pMap, pMapStop } from '../bundled/p-map';

/**
 * Calls `work` for each item, at most `width` at once. After a failure no new work starts. Unlike
 * `pMap` alone, this throws only once the running calls have finished, so that none outlasts it.
 */
export async function inParallel<Item>(
  items: Iterable<Item>,
  width: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  const attempt = (item: Item): unknown =>
    failures.length > 0
      ? pMapStop
      : Promise.try(work, item).catch((error: unknown) => failures.push(error));
  await pMap(items, attempt, { concurrency: width });
  if (failures.length > 0) throw failures[0];
}
