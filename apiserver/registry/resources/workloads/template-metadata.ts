/** The metadata of claim templates (k8s: ValidateTemplateObjectMeta). */
import { forbiddenField } from '../../../machinery/field-error';
import { valueAt, withoutFields } from '../../../machinery/fields';
import { annotationErrors, labelErrors } from '../../../machinery/label-validation';
import { all, fields, object } from '../validation/check';

/** Labels and annotations, and nothing else. */
export const templateMetadata = all(
  fields({ annotations: annotationErrors, labels: labelErrors }),
  object((metadata, at) =>
    Object.keys(withoutFields(metadata, 'annotations', 'labels'))
      .filter((name) => valueAt(metadata, name) !== undefined)
      // Kubernetes derives the path from the Go field's name.
      .map((name) => forbiddenField(`${at}.${name === 'uid' ? 'uID' : name}`, 'cannot be set')),
  ),
);
