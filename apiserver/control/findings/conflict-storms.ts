/** Finds a client whose writes of an object keep failing with a conflict. */
import { clipped, seconds } from '../../../base/findings/wording';
import { textAt } from '../../machinery/fields';
import type { ApiError } from '../../machinery/status';
import { Bursts, STORM } from './bursts';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import { sightingKey } from './sighting';
import { clientName, targetName } from './wording';
import type { SeenWrite } from './write-effects';

export class ConflictStorms implements Detector {
  readonly #bursts = new Bursts(STORM.windowMs);

  /** Forgives one conflict: a controller with a cache loses about one race per successful write. */
  onWrite({ sighting, isOwn }: SeenWrite): void {
    if (!isOwn) this.#bursts.forgive(sightingKey(sighting));
  }

  onResponse(seen: SeenResponse, scope: DetectorScope): void {
    const { conflict: error, context } = seen;
    if (error === undefined || error.reason === 'AlreadyExists') return;
    const sentVersion = textAt(context.record.requestObject, 'metadata', 'resourceVersion');
    const sighting = seen.sighting();
    const { client, target, action, timeMs } = sighting;
    const key = sightingKey(sighting);
    const why = error.message.replace(/^Operation cannot be fulfilled on \S+ "[^"]*": /, '');
    const sent = sentVersion === '' ? '' : ` with resourceVersion ${sentVersion}`;
    const text = `${action}${sent}: ${why.replace(/; please .*/, '').replaceAll('\n', ' ')}`;
    const { startMs, count, evidence } = this.#bursts.add(key, timeMs, text);
    if (count < STORM.count) return;
    const field = fieldOf(error);
    const often = `${count} conflicts in ${seconds(timeMs - startMs)}`;
    scope.findings.report(key, {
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

/** The field that a conflict is about. Only the conflict of an apply names one, in its causes. */
function fieldOf({ status, message }: ApiError): string {
  const owned = status.details?.causes?.[0]?.field;
  if (owned !== undefined) return clipped(owned.replace(/^\./, ''));
  return message.includes('UID in precondition') ? 'metadata.uid' : 'metadata.resourceVersion';
}
