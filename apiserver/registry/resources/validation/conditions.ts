/** Lists of `metav1.Condition` (k8s: apimachinery meta/v1/validation). */
import { mismatch } from '../../../machinery/name-validation';
import {
  all,
  alwaysOneOf,
  distinct,
  each,
  fields,
  maxBytes,
  number,
  orEmpty,
  required,
  text,
} from './check';
import { qualifiedName } from './formats';

const reasonPattern = '[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?';
const reasonExpression = new RegExp(`^${reasonPattern}$`);
const reasonRule =
  'a condition reason must start with alphabetic character, optionally followed by a string of ' +
  "alphanumeric characters or '_,:', and must end with an alphanumeric character or '_'";
const reasonExamples = ['my_name', 'MY_NAME', 'MyName', 'ReasonA,ReasonB', 'ReasonA:ReasonB'];

const reason = text((value) =>
  mismatch(value, reasonExpression, reasonRule, reasonPattern, ...reasonExamples),
);

/** Complete conditions, one of each type. */
export const conditions = all(
  distinct('type'),
  each(
    fields({
      type: orEmpty(qualifiedName),
      status: alwaysOneOf('False', 'True', 'Unknown'),
      observedGeneration: number((found) => found >= 0, 'must be greater than or equal to zero'),
      lastTransitionTime: required(),
      reason: required(all(reason, maxBytes(1024))),
      message: maxBytes(32 * 1024),
    }),
  ),
);
