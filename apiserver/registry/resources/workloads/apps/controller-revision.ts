/** ControllerRevisions (k8s: apps/validation). */
import { requiredField } from '../../../../machinery/field-error';
import { listAt, textAt, valueAt } from '../../../../machinery/fields';
import { isJsonObject } from '../../../../machinery/json';
import type { Json } from '../../../../machinery/object';
import { escapeLikeGo } from '../../../../schema';
import type { BuiltinKind } from '../../builtin-kind';
import { column, countAt, none, printer } from '../../printers/columns';
import { immutable } from '../../validation/change';
import { atLeast, type FieldErrors } from '../../validation/check';

function dataErrors(data: Json | undefined): FieldErrors {
  if (data === undefined || data === null) return [requiredField('data', 'data is mandatory')];
  return isJsonObject(data) ? [] : [requiredField('data', 'data must be a valid JSON object')];
}

const revisionPrinter = printer([column('Controller'), column('Revision')], (object) => {
  const owners = listAt(object.metadata, 'ownerReferences');
  const owner = owners.find((each) => valueAt(each, 'controller') === true);
  const kind = textAt(owner, 'kind').toLowerCase();
  const group = textAt(owner, 'apiVersion').split('/').slice(0, -1);
  const name = `${[kind, ...group].join('.')}/${textAt(owner, 'name')}`;
  return [owner === undefined ? none : name, countAt(object, 'revision')];
});

/** A ControllerRevision's data must be a JSON object, and is immutable. */
export const controllerRevisionKind: BuiltinKind = {
  group: 'apps',
  kind: 'ControllerRevision',
  validate: ({ revision, data }, old) => [
    ...atLeast(0)(revision, 'revision'),
    ...(old === undefined ? dataErrors(data) : []),
  ],
  validateUpdate: immutable('data'),
  escapeStored: escapeLikeGo,
  printer: revisionPrinter,
};
