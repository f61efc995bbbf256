/** Helpers of the WAL's tests. */
import { KeelsonError } from '../../base/error';
import type { Index } from '../core';
import type { Wal } from './wal';

/** Each entry as `index/term/data`. */
export function contents(wal: Wal): string[] {
  const { log } = wal;
  const all = log.entries(log.firstIndex(), (log.lastIndex() + 1) as Index, Infinity);
  return all.map((e) => `${e.index}/${e.term}/${Buffer.from(e.data).toString('hex')}`);
}

/** The error with which a log fails to open. */
export async function refusal(opening: Promise<Wal>): Promise<KeelsonError> {
  const error = await opening.then(
    () => undefined,
    (cause: unknown) => cause,
  );
  if (error instanceof KeelsonError) return error;
  throw new Error(`the log was opened, or failed otherwise: ${String(error)}`);
}
