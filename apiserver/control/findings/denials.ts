/** Finds the requests that RBAC denied. A finding is one missing permission. */
import { evidenceLine, times } from '../../../base/findings/wording';
import { WELL_KNOWN } from '../findings-surface';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import type { FindingList } from './finding-list';
import type { Sighting } from './sighting';
import { clientName, targetName } from './wording';

const EVIDENCE_LINES_MAX = 2;

/** The `rbac-denied` detector. */
export class Denials implements Detector {
  onResponse({ context, sighting, denial }: SeenResponse, { findings }: DetectorScope): void {
    const isAllowed = context.record.annotations['authorization.k8s.io/decision'] === 'allow';
    if (denial !== undefined) {
      if (context.user.name !== WELL_KNOWN.anonymousUser) onDenied(findings, sighting(), denial);
    } else if (isAllowed && findings.has('rbac-denied')) onAllowed(findings, sighting());
  }
}

function onDenied(findings: FindingList, sighting: Sighting, message: string): void {
  const { client, target, action, timeMs } = sighting;
  const key = keyOf(sighting);
  const known = findings.get('rbac-denied', key);
  const count = (known?.count ?? 0) + 1;
  const line = evidenceLine(timeMs, message.replaceAll('\n', ' '));
  const what = `${action.replace(' ', ' the ').replace(/ the .*/, '$& of')} ${targetName(target)}`;
  findings.report(key, {
    kind: 'rbac-denied',
    message: `RBAC denied ${clientName(client)} permission to ${what}, ${times(count)}.`,
    clients: [client],
    ...target,
    field: '',
    count,
    timeMs,
    evidence: [...(known?.evidence ?? []), line].slice(-EVIDENCE_LINES_MAX),
  });
}

/** Withdraws a denial once the same request passes: a client may start before its role is bound. */
function onAllowed(findings: FindingList, sighting: Sighting): void {
  const key = keyOf(sighting);
  // A role may allow some names only. That of a create is not known when it is denied.
  const name = findings.get('rbac-denied', key)?.name;
  if (name === '' || name === sighting.target.name) findings.withdraw('rbac-denied', key);
}

function keyOf({ client, action, target: { resource, namespace, name } }: Sighting): string {
  return [client.user, action, resource || name, namespace].join('\0');
}
