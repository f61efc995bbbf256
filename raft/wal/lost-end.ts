/** The file `lost-end`: where a log ended before it was cut at a hole (R65). */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import type { Disk } from '../../base/ports/disk';
import type { Index, Term } from '../core';
import { raftError } from '../errors';
import { REPLACE_MEMBER } from './remedy';

/** The file's name in the log's directory. */
export const LOST_END = 'lost-end';

/** The content of the file. */
export interface LostEnd {
  readonly index: Index;
  readonly term: Term;
  /** The number of the copy that has the log as it was. */
  readonly copy: number;
}

/** Undefined if there is no such file. */
export async function readLostEnd(disk: Disk, directory: string): Promise<LostEnd | undefined> {
  const path = `${directory}/${LOST_END}`;
  const bytes = await disk.readFile(path);
  if (bytes === undefined) return undefined;
  const text = fromUtf8(bytes);
  const [index = 0, term = 0, copy = 0] = text.split(' ').map(Number);
  const lostEnd = { index: index as Index, term: term as Term, copy };
  if (text === encode(lostEnd)) return lostEnd;
  throw raftError('RAFT_LOG_DAMAGED', `The file ${path} is corrupt. ${REPLACE_MEMBER}`);
}

/** Replaces the file, and resolves once it is durable. */
export function writeLostEnd(disk: Disk, directory: string, lostEnd: LostEnd): Promise<void> {
  return disk.replaceFile(`${directory}/${LOST_END}`, utf8(encode(lostEnd)));
}

function encode({ index, term, copy }: LostEnd): string {
  const text = `${index} ${term} ${copy}`;
  return `${text} ${crc32(utf8(text))}\n`;
}
