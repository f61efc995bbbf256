/** CustomResourceDefinitions as a built-in kind. Most of their validation is in `crd/schema`. */
import { definitionErrors, definitionWarnings, nameErrors } from '../../../crd/schema';
import { isTrueAt, objectAt, objectsAt, textAt, textsAt } from '../../../machinery/fields';
import { withOwnersOf } from '../../object-meta';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { all, fields, misplaced, object, required, when } from '../validation/check';
import { listThat } from '../validation/lists';
import { conversionCaUpdateErrors } from './conversion-ca';
import { clientConfig, reviewVersions, servicePortDefault } from './webhooks';

const derivedNames: Fill = (names) => {
  const kind = textAt(names, 'kind');
  return kind === ''
    ? names
    : fill.emptyText({ listKind: `${kind}List`, singular: kind.toLowerCase() })(names);
};

/** Adds the storage version to those in which objects may still be stored. */
const recordStoredVersion: Fill = (crd) => {
  const storage = objectsAt(crd, 'spec', 'versions').find((version) =>
    isTrueAt(version, 'storage'),
  );
  if (storage === undefined) return crd;
  const status = objectAt(crd, 'status');
  const storedVersions = [
    ...new Set([...textsAt(status, 'storedVersions'), textAt(storage, 'name')]),
  ];
  return { ...crd, status: { ...status, storedVersions } };
};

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

/** The defaults and validation of CustomResourceDefinitions. */
export const crdRules: KindRules = {
  defaults: fill.ensured(
    'spec',
    fill.inside('names', derivedNames),
    fill.absent({ conversion: { strategy: 'None' } }),
    fill.inside(
      'conversion',
      fill.inside('webhook', fill.inside('clientConfig', servicePortDefault)),
    ),
  ),
  prepare: recordStoredVersion,
  checkStatus: fields({ status: fields({ acceptedNames: nameErrors }) }),
  warnings: definitionWarnings,
  overrides: {
    prepareForStatusUpdate(crd, old) {
      const updated = { ...withOwnersOf(old, crd), status: crd['status'] };
      const isEmptied = textsAt(crd, 'status', 'storedVersions').length === 0;
      return isEmptied ? fill.ofObject(recordStoredVersion)(updated) : updated;
    },
    validate: (crd, old) => [
      ...definitionErrors(crd, old),
      ...webhookAndVersions(crd, ''),
      ...conversionCaUpdateErrors(crd, old),
    ],
  },
};
