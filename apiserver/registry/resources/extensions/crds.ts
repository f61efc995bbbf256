/** CustomResourceDefinitions as a built-in kind. Their validation is in `crd/schema`. */
import { definitionErrors, definitionWarnings } from '../../../crd/schema';
import { isTrueAt, objectAt, objectsAt, textAt, textsAt } from '../../../machinery/fields';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { servicePortDefault } from './webhooks';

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

/** CustomResourceDefinition. */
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
  statusKeepsMetadata: true,
  warnings: definitionWarnings,
  overrides: { validate: definitionErrors },
};
