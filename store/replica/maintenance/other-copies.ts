/** Finds a member's files that a rewrite of its state leaves as they are. */
import type { OtherFiles } from '../../engine';
import type { ReplicaOptions } from '../replica-options';

/** Takes the location of the engine that was rewritten. */
export type FindOtherCopies = (rewritten: string) => Promise<OtherFiles>;

const WAL_COPY = /^wal\.damaged-\d+$/;

/** Looks among the engines, beside the log, and wherever the member's owner keeps copies. */
export function otherCopiesFinder(
  options: Pick<ReplicaOptions, 'engines' | 'disk' | 'directory' | 'olderCopies'>,
): FindOtherCopies {
  const { engines, disk, directory = '.', olderCopies } = options;
  return async (rewritten) => {
    const { temporary = [], kept = [] } = (await engines.otherFiles?.(rewritten)) ?? {};
    const logs = (await disk.list('')).filter((name) => WAL_COPY.test(name));
    const older = (await olderCopies?.()) ?? [];
    return { temporary, kept: [...kept, ...logs.map((name) => `${directory}/${name}`), ...older] };
  };
}
