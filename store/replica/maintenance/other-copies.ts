/** Finds a member's files that a rewrite of its state leaves as they are. */
import type { Index } from '../../../raft/core';
import { LogErasure, type Wal } from '../../../raft/wal';
import type { OtherFiles } from '../../engine';
import type { ReplicaOptions } from '../replica-options';

/** Takes the location of the engine that was rewritten. */
export type FindOtherCopies = (rewritten: string) => Promise<OtherFiles>;

/** Begins to erase the log. Each call of the result advances that, and returns the paths left. */
export type EraseLog = () => () => Promise<readonly string[]>;

const WAL = 'wal';
const WAL_COPY = /^(wal\.damaged-\d+|before-repair(-\d+)?|keelson\.repairing)$/;

/** Looks among the engines, beside the log, and wherever the member's owner keeps copies. */
export function otherCopiesFinder(
  options: Pick<ReplicaOptions, 'engines' | 'disk' | 'directory' | 'olderCopies'>,
): FindOtherCopies {
  const { engines, disk, directory = '.', olderCopies } = options;
  return async (rewritten) => {
    const { temporary = [], kept = [] } = (await engines.otherFiles?.(rewritten)) ?? {};
    const logs = (await disk.list('')).filter((name) => WAL_COPY.test(name));
    const tornTails = (await disk.list(WAL)).filter((name) => name.endsWith('.broken'));
    const ofLog = [...logs, ...tornTails.map((name) => `${WAL}/${name}`)];
    const older = (await olderCopies?.()) ?? [];
    return { temporary, kept: [...kept, ...ofLog.map((name) => `${directory}/${name}`), ...older] };
  };
}

/** Erases a member's log. `release` is its node's, which knows who still needs the entries. */
export function logEraser(
  { disk, directory = '.' }: Pick<ReplicaOptions, 'disk' | 'directory'>,
  wal: Wal,
  release: (index: Index) => Promise<void>,
): EraseLog {
  return () => {
    const erasure = new LogErasure({ wal, disk, directory: WAL, release });
    return async () => (await erasure.advance()).map((name) => `${directory}/${WAL}/${name}`);
  };
}
