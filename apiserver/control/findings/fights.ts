/** Finds two clients that keep undoing each other's change of a field. */
import { clipped, seconds, times } from '../../../base/findings/wording';
import { Bursts } from './bursts';
import type { Detector, DetectorScope } from './detector';
import type { FindingClient } from '../finding-contract';
import type { Revert } from './reverts';
import { clientKey, targetKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';
import { textOf, type SeenWrite } from './write-effects';

const WINDOW_MS = 60_000;
const REVERTS_MIN = 8;

/** The fewest reverts in a fight with a tool like kubectl: tests tamper with fields on purpose. */
const REVERTS_WITH_TOOL_MIN = 40;
const TOOL = /^(kubectl($|-)|helm$|keelson-testing$)/;

export class Fights implements Detector {
  readonly #bursts = new Bursts(WINDOW_MS);

  /** A write of keelson's own controllers can be one side of a fight too. */
  onWrite({ sighting, reverts = [] }: SeenWrite, scope: DetectorScope): void {
    for (const revert of reverts) if (revert.isMutual) this.#onRevert(sighting, revert, scope);
  }

  /** A pair of clients is one finding per object. */
  #onRevert(sighting: Sighting, { change, other }: Revert, scope: DetectorScope): void {
    const { client, target, timeMs } = sighting;
    if (clientKey(other) === clientKey(client)) return;
    const text = textOf(sighting, change);
    const clients = [client, other].sort((a, b) => (clientKey(a) < clientKey(b) ? -1 : 1));
    const key = [...clients.map(clientKey), targetKey(target)].join('\0');
    const field = clipped(change.path);
    const line = `${client.manager === other.manager ? client.user : client.manager}: ${text}`;
    const { startMs, count, evidence } = this.#bursts.add(`${key}\0${field}`, timeMs, line);
    if (count < (clients.some(isTool) ? REVERTS_WITH_TOOL_MIN : REVERTS_MIN)) return;
    const who = clients.map(clientName).join(' and ');
    const often = `${times(count)} in ${seconds(timeMs - startMs)}`;
    scope.findings.report(key, {
      kind: 'fight',
      message: `${who} reverted each other's change of ${field} in ${targetName(target)} ${often}.`,
      clients,
      ...target,
      field,
      count,
      timeMs,
      evidence: [...evidence],
    });
  }
}

function isTool({ manager }: FindingClient): boolean {
  return TOOL.test(manager);
}
