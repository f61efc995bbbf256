/** Checks that the transfers of a state to one member lead somewhere. It counts them per term. */
import { Violation } from './violation';

/** What a member has logged so far, and the cluster's term at that moment. */
export interface TransferSample {
  readonly term: number;
  readonly begun: number;
  readonly installed: number;
}

/** A leader may send files, and then records. One more allows for a transfer that times out. */
const TRANSFERS_MAX = 3;

/** Judges the samples of a member that had no transfer before, oldest first. */
export function checkTransfers(
  member: string,
  samples: readonly TransferSample[],
): Violation | undefined {
  let base: TransferSample = { term: samples[0]?.term ?? 0, begun: 0, installed: 0 };
  for (const sample of samples) {
    // A transfer ends with its leader, so a new one starts afresh.
    if (sample.term > base.term || sample.installed > base.installed) base = sample;
    const count = sample.begun - base.begun;
    if (count <= TRANSFERS_MAX) continue;
    const what = `${member} began ${count} snapshots in term ${base.term}, and installed none`;
    return new Violation('no transfer repeats without progress', what);
  }
  return undefined;
}
