/** What the user must know of a plan, besides its groups of keys. */
import { quoteForShell } from '../../../base/encoding/shell';
import type { AbsentParent } from '../../../admin/undelete/absent-parents';
import { IDENTITY } from '../../../admin/undelete/encryption-keys';
import type { Plan } from '../../../admin/undelete/plan';
import type { Conflict } from '../../../admin/undelete/service-addresses';
import type { Outcome } from './outcome';
import type { Proposal } from './proposal';

interface Planned {
  readonly proposal: Proposal;
  readonly plan: Plan;
  readonly outcome: Outcome;
}

const SERVICE_WARNING =
  'kube-apiserver reserves the cluster IP and node ports of a restored Service only at its next ' +
  'repair, within 3 minutes. If you run it, create no Service until then.';
const UNCHECKED_SERVICES =
  'Some Services cannot be read, so another may have the cluster IP or a node port of a restored ' +
  'one. Check `kubectl get services -A` for duplicates.';

/** The warnings of a plan, which may have control characters. */
export function warningsOf({ proposal, plan, outcome }: Planned): string[] {
  const doubts = proposal.search?.doubts ?? [];
  const warnings = [...new Set([...proposal.warnings, ...doubts, ...proposal.gaps])];
  for (const crd of outcome.crds) {
    warnings.push(`This plan has none of the objects of ${crd}. For those, pass --crd ${crd}.`);
  }
  for (const { crd, version } of plan.crdVersions.removed) {
    warnings.push(
      `Some objects are stored as ${version}, which ${crd} no longer has. To restore them, add ` +
        'that version to the CRD again, with its conversion, and repeat the command.',
    );
  }
  for (const { crd, version } of plan.crdVersions.unlisted) {
    warnings.push(
      `Some objects return as ${version}, which the storedVersions of ${crd} no longer list. ` +
        'Migrate them again before you remove that version.',
    );
  }
  for (const name of plan.encryptionKeys.unknown) warnings.push(unknownKeyText(name));
  for (const name of plan.encryptionKeys.unconfirmed) warnings.push(unconfirmedKeyText(name));
  for (const parent of plan.absentParents) warnings.push(absentParentText(parent));
  if (outcome.plan.service !== undefined) warnings.push(SERVICE_WARNING);
  if (plan.services.isUnchecked) warnings.push(UNCHECKED_SERVICES);
  return [...warnings, ...plan.services.conflicts.map(conflictText)];
}

/** Why a Service is skipped. */
export function conflictText({ service, value, holder }: Conflict): string {
  return (
    `Service ${service} had ${value}, which belongs to Service ${holder} now. Recreate it, or ` +
    'free that value and repeat the command.'
  );
}

function unknownKeyText(name: string): string {
  const [cause, need] =
    name === IDENTITY
      ? [
          'are in plain text, but all others of their resource are encrypted',
          'that resource the provider identity',
        ]
      : [
          `are encrypted with the key ${name}, which the API servers may not have`,
          'their resource that key',
        ];
  return (
    `Some objects ${cause}. One that cannot be read takes the servers down. Make sure that their ` +
    `--encryption-provider-config gives ${need}, and repeat the command with --encryption-key ` +
    `${quoteForShell(name)}.`
  );
}

function unconfirmedKeyText(name: string): string {
  const need = name === IDENTITY ? 'the provider identity' : `the key ${name}`;
  return (
    `Some objects need ${need}, which no stored object of their resource uses. Make sure that ` +
    'the API servers still have it, because an object that they cannot read makes them unready.'
  );
}

function absentParentText({ flag, name }: AbsentParent): string {
  const problem =
    flag === 'crd'
      ? `The CRD ${name} does not exist, so its objects return, but are not served.`
      : `The namespace ${name} does not exist, but objects return into it.`;
  return `${problem} To restore it too, run the command with --${flag} ${quoteForShell(name)}.`;
}
