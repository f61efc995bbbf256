/** Finds a client whose writes of an object keep failing with a conflict. */
import type { ApiError } from '../../machinery/status';
import { Bursts, STORM } from './bursts';
import type { FindingList } from './finding-list';
import { sightingKey, type Sighting } from './sighting';
import { clientName, clipped, seconds, targetName } from './wording';

/** The `conflict-storm` detector. */
export class ConflictStorms {
  readonly #findings: FindingList;
  readonly #bursts = new Bursts(STORM.windowMs);

  constructor(findings: FindingList) {
    this.#findings = findings;
  }

  /** A controller with a cache loses about one race per write that succeeds. */
  onSuccess(sighting: Sighting): void {
    this.#bursts.forgive(sightingKey(sighting));
  }

  /** `sentVersion` is the resourceVersion in the request; empty if it had none. */
  onConflict(sighting: Sighting, error: ApiError, sentVersion: string): void {
    const { client, target, action, timeMs } = sighting;
    const key = sightingKey(sighting);
    const why = error.message.replace(/^Operation cannot be fulfilled on \S+ "[^"]*": /, '');
    const sent = sentVersion === '' ? '' : ` with resourceVersion ${sentVersion}`;
    const text = `${action}${sent}: ${why.replace(/; please .*/, '').replaceAll('\n', ' ')}`;
    const { startMs, count, evidence } = this.#bursts.add(key, timeMs, text);
    if (count < STORM.count) return;
    const field = fieldOf(error);
    const often = `${count} conflicts in ${seconds(timeMs - startMs)}`;
    this.#findings.report(key, {
      kind: 'conflict-storm',
      message: `${clientName(client)} got ${often} on ${field} of ${targetName(target)}.`,
      clients: [client],
      ...target,
      field,
      count,
      timeMs,
      evidence: [...evidence],
    });
  }
}

/** Only the conflict of an apply has causes. */
function fieldOf({ status, message }: ApiError): string {
  const owned = status.details?.causes?.[0]?.field;
  if (owned !== undefined) return clipped(owned.replace(/^\./, ''));
  return message.includes('UID in precondition') ? 'metadata.uid' : 'metadata.resourceVersion';
}
