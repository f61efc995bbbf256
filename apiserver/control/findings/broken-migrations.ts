/** Finds the requests that met what a CRD migration left in an earlier version. */
import { clipped, evidenceLine } from '../../../base/findings/wording';
import {
  MANAGED_IN_REMOVED,
  MANAGED_IN_UNFIT,
  nameOfPath,
  namespaceOfPath,
  STORED_IN_REMOVED,
} from '../findings-surface';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import type { FindingList } from './finding-list';
import { targetKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';

const EVIDENCE_LINES_MAX = 2;

const FAULTS = {
  stored: {
    field: 'apiVersion',
    state: 'is stored as',
    effect:
      'which its CRD no longer has, so Kubernetes cannot read or delete it, or watch its resource',
    remedy:
      'Put the version back into the CRD. Write every object (an empty patch will do), and only ' +
      'then remove the version from status.storedVersions and spec.versions.',
  },
  managed: {
    field: 'metadata.managedFields',
    state: 'has managedFields in',
    effect:
      'which its CRD no longer has, so Kubernetes rejects every server-side apply to it, and ' +
      'drops all its managers at any other write',
    remedy:
      'Before you remove a version, delete its entries from metadata.managedFields of every ' +
      'object, or keep the version with served: false. Setting managedFields to [{}] clears them.',
  },
  unfit: {
    field: 'metadata.managedFields',
    state: 'has managedFields in',
    effect:
      'whose schema does not allow one of its fields, so Kubernetes rejects a server-side apply ' +
      'in another version',
    remedy:
      'Before you apply in the new version, change apiVersion in each entry of ' +
      'metadata.managedFields to that version, with a JSON patch. Or declare the field in both ' +
      'versions, or convert it with a webhook.',
  },
} as const;

export class BrokenMigrations implements Detector {
  onResponse({ context, sighting }: SeenResponse, { findings }: DetectorScope): void {
    const { annotations } = context.record;
    const { [STORED_IN_REMOVED]: stored, [MANAGED_IN_REMOVED]: managed } = annotations;
    if (managed !== undefined) report(findings, sighting(), 'managed', managed);
    const unfit = annotations[MANAGED_IN_UNFIT];
    // Any other write succeeds.
    if (
      unfit !== undefined &&
      context.request.headers['content-type']?.includes('apply-patch') === true
    ) {
      report(findings, sighting(), 'unfit', unfit);
    }
    if (stored === undefined) return;
    const [apiVersion = '', path = ''] = stored.split(' ');
    const seen = sighting();
    const target = { ...seen.target, namespace: namespaceOfPath(path), name: nameOfPath(path) };
    report(findings, { ...seen, target }, 'stored', apiVersion);
  }
}

function report(
  findings: FindingList,
  { client, target, action, timeMs }: Sighting,
  fault: keyof typeof FAULTS,
  apiVersion: string,
): void {
  const { field, state, effect, remedy } = FAULTS[fault];
  const key = `${targetKey(target)}\0${fault}`;
  const known = findings.get('broken-migration', key);
  const line = evidenceLine(timeMs, `${action} by ${clientName(client)}`);
  findings.report(key, {
    kind: 'broken-migration',
    message: `${targetName(target)} ${state} ${clipped(apiVersion)}, ${effect}.`,
    remedy,
    clients: [client],
    ...target,
    field,
    count: (known?.count ?? 0) + 1,
    timeMs,
    evidence: [...(known?.evidence ?? []), line].slice(-EVIDENCE_LINES_MAX),
  });
}
