/** Finds the requests that met what a CRD migration left in a removed version. */
import { MANAGED_IN_REMOVED, STORED_IN_REMOVED } from '../../conversion';
import { nameOfPath, namespaceOfPath } from '../../storage';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import type { FindingList } from './finding-list';
import { targetKey, type Sighting } from './sighting';
import { clientName, clipped, evidenceLine, targetName } from './wording';

type Seen = Pick<SeenResponse, 'context' | 'sighting'>;

const EVIDENCE_LINES_MAX = 2;

/** By the field that has the removed version. */
const FAULTS = {
  apiVersion: {
    state: 'is stored as',
    effect: 'cannot read or delete it, or watch its resource',
    remedy:
      'Put the version back into the CRD. Write every object (an empty patch will do), and only ' +
      'then remove the version from status.storedVersions and spec.versions.',
  },
  'metadata.managedFields': {
    state: 'has managedFields in',
    effect: 'rejects every server-side apply to it, and drops all its managers at any other write',
    remedy:
      'Before you remove a version, delete its entries from metadata.managedFields of every ' +
      'object, or keep the version with served: false. Setting managedFields to [{}] clears them.',
  },
} as const;

/** The `broken-migration` detector. */
export class BrokenMigrations implements Detector {
  /** Explains why a CRD, a namespace or an owner is never deleted. */
  onOwnFailure(response: Seen, scope: DetectorScope): void {
    this.onResponse(response, scope);
  }

  onResponse({ context, sighting }: Seen, { findings }: DetectorScope): void {
    const { [STORED_IN_REMOVED]: stored, [MANAGED_IN_REMOVED]: managed } =
      context.record.annotations;
    if (managed !== undefined) report(findings, sighting(), 'metadata.managedFields', managed);
    if (stored === undefined) return;
    const [apiVersion = '', path = ''] = stored.split(' ');
    const seen = sighting();
    const target = { ...seen.target, namespace: namespaceOfPath(path), name: nameOfPath(path) };
    report(findings, { ...seen, target }, 'apiVersion', apiVersion);
  }
}

function report(
  findings: FindingList,
  { client, target, action, timeMs }: Sighting,
  field: keyof typeof FAULTS,
  apiVersion: string,
): void {
  const { state, effect, remedy } = FAULTS[field];
  const key = `${targetKey(target)}\0${field}`;
  const known = findings.get('broken-migration', key);
  const line = evidenceLine(timeMs, `${action} by ${clientName(client)}`);
  findings.report(key, {
    kind: 'broken-migration',
    message: `${targetName(target)} ${state} ${clipped(apiVersion)}, which its CRD no longer has, so Kubernetes ${effect}.`,
    remedy,
    clients: [client],
    ...target,
    field,
    count: (known?.count ?? 0) + 1,
    timeMs,
    evidence: [...(known?.evidence ?? []), line].slice(-EVIDENCE_LINES_MAX),
  });
}
