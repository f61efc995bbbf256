/** Finds two clients that keep undoing each other's change of a field. */
import { Bursts } from './bursts';
import type { FindingClient } from './finding';
import type { FindingList } from './finding-list';
import type { Revert } from './reverts';
import { clientKey, targetKey, type Sighting } from './sighting';
import { clientName, clipped, seconds, targetName, times } from './wording';

const WINDOW_MS = 60_000;
const REVERTS_MIN = 8;

/** A test may tamper with a field several times, to see the operator restore it. */
const REVERTS_WITH_TOOL_MIN = 40;
const TOOL = /^(kubectl($|-)|helm$|keelson-testing$)/;

/** The `fight` detector. */
export class Fights {
  readonly #findings: FindingList;
  readonly #bursts = new Bursts(WINDOW_MS);

  constructor(findings: FindingList) {
    this.#findings = findings;
  }

  /** `text` describes the change. A pair of clients is one finding per object. */
  onRevert({ client, target, timeMs }: Sighting, { change, other }: Revert, text: string): void {
    const clients = [client, other].sort((a, b) => (clientKey(a) < clientKey(b) ? -1 : 1));
    const key = [...clients.map(clientKey), targetKey(target)].join('\0');
    const field = clipped(change.path);
    const line = `${client.manager === other.manager ? client.user : client.manager}: ${text}`;
    const { startMs, count, evidence } = this.#bursts.add(`${key}\0${field}`, timeMs, line);
    if (count < (clients.some(isTool) ? REVERTS_WITH_TOOL_MIN : REVERTS_MIN)) return;
    const who = clients.map(clientName).join(' and ');
    const often = `${times(count)} in ${seconds(timeMs - startMs)}`;
    this.#findings.report(key, {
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
