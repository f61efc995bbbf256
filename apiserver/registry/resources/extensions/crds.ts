/** CustomResourceDefinitions as a built-in kind. Most of their validation is in `crd/schema`. */
import {
  definitionErrors,
  selectableLayoutErrors,
  definitionWarnings,
  hasCondition,
  nameErrors,
  withCondition,
  type DefinitionCondition,
} from '../../../crd/schema';
import { isTrueAt, objectAt, objectsAt, textAt, textsAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import { withIdentityOf } from '../../object-meta';
import type { Cleanup } from '../../strategy';
import type { GatedKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { column, nameColumn, wide } from '../printers/columns';
import { always } from '../validation/change';
import { all, fields, misplaced, object, required, when } from '../validation/check';
import { listThat } from '../validation/lists';
import { conversionCaUpdateErrors } from './conversion-ca';
import { crdFromV1beta1 } from './crd-v1beta1';
import { clientConfig, reviewVersions, servicePortDefault } from './webhooks';

const derivedNames: Fill = (names) => {
  const kind = textAt(names, 'kind');
  return kind === ''
    ? names
    : fill.emptyText({ listKind: `${kind}List`, singular: kind.toLowerCase() })(names);
};

/** Adds the storage version to those in which objects may still be stored. */
function recordStoredVersion(crd: KubernetesObject): KubernetesObject {
  const storage = objectsAt(crd, 'spec', 'versions').find((version) =>
    isTrueAt(version, 'storage'),
  );
  if (storage === undefined) return crd;
  const status = objectAt(crd, 'status');
  const storedVersions = [
    ...new Set([...textsAt(status, 'storedVersions'), textAt(storage, 'name')]),
  ];
  return { ...crd, status: { ...status, storedVersions } };
}

const withFirstStoredVersion = (crd: KubernetesObject): KubernetesObject =>
  textsAt(crd, 'status', 'storedVersions').length === 0 ? recordStoredVersion(crd) : crd;

const firstStoredVersion: Fill = (crd) => withFirstStoredVersion(crd as KubernetesObject);

const conversionWebhook = all(
  misplaced('clientConfig', clientConfig, 'webhookClientConfig'),
  fields({ conversionReviewVersions: required(reviewVersions) }),
);

const webhookAndVersions = fields({
  spec: fields({
    conversion: when(
      ({ strategy }) => strategy === 'Webhook',
      object(({ webhook = {} }, at) => conversionWebhook(webhook, at)),
    ),
  }),
  status: fields({
    storedVersions: listThat(
      (versions) => versions.length > 0,
      'must have at least one stored version',
    ),
  }),
});

/** Blocks the removal of a CRD until its custom resources are deleted (K87). */
export const DEFINITION_FINALIZER = 'customresourcecleanup.apiextensions.k8s.io';

const deletionPending: DefinitionCondition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionPending',
  message: 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon',
};

const cleanup: Cleanup = {
  addedFinalizer: DEFINITION_FINALIZER,
  withTerminatingStatus: (crd, now) => withCondition(crd, deletionPending, now),
  manualAdvice: (name) => `Delete its objects first: kubectl delete ${name} --all --all-namespaces`,
};

const printer: TablePrinter = {
  columns: [
    nameColumn,
    column('Scope'),
    column('Versions'),
    column('Created At', 'date'),
    ...['Group', 'Kind', 'ShortNames'].map(wide),
    column('Established', 'boolean', { wide: true }),
  ],
  cells: (crd) => [
    crd.metadata.name ?? '',
    textAt(crd, 'spec', 'scope'),
    objectsAt(crd, 'spec', 'versions')
      .filter((each) => isTrueAt(each, 'served'))
      .map((each) => textAt(each, 'name') + (isTrueAt(each, 'storage') ? '(storage)' : ''))
      .sort()
      .join(),
    crd.metadata.creationTimestamp ?? '',
    textAt(crd, 'spec', 'group'),
    textAt(crd, 'spec', 'names', 'kind'),
    textsAt(crd, 'spec', 'names', 'shortNames').join(),
    hasCondition(crd, 'Established'),
  ],
};

/** Describes CustomResourceDefinitions. */
export const crdKind: GatedKind = (gates) => ({
  group: 'apiextensions.k8s.io',
  kind: 'CustomResourceDefinition',
  shortNames: ['crd', 'crds'],
  categories: ['api-extensions'],
  keySegment: 'apiextensions.k8s.io/customresourcedefinitions',
  requiresQualifiedFinalizers: false,
  allowUnconditionalUpdate: false,
  generationFields: ['spec'],
  defaults: fill.all(
    firstStoredVersion,
    fill.ensured(
      'spec',
      fill.inside('names', derivedNames),
      fill.absent({ conversion: { strategy: 'None' } }),
      fill.inside(
        'conversion',
        fill.inside('webhook', fill.inside('clientConfig', servicePortDefault)),
      ),
    ),
  ),
  prepare: recordStoredVersion,
  validateStatusUpdate: always(fields({ status: fields({ acceptedNames: nameErrors }) })),
  warnings: (crd, old) => definitionWarnings(gates, crd, old),
  unownedFields: { status: ['metadata'] },
  // Kubernetes stores the metadata as it is sent, and so can lose the finalizer of the cleanup.
  prepareForStatusUpdate: (crd, old) =>
    withFirstStoredVersion({ ...withIdentityOf(old, crd), status: crd['status'] }),
  validate: (crd, old) => [
    ...definitionErrors(gates, crd, old),
    ...selectableLayoutErrors(crd),
    ...webhookAndVersions(crd, ''),
    ...conversionCaUpdateErrors(crd, old),
  ],
  otherVersions: [{ apiVersion: 'apiextensions.k8s.io/v1beta1', toStored: crdFromV1beta1 }],
  cleanup,
  ...(gates.isEnabled('CrdColumns') && { printer }),
});
