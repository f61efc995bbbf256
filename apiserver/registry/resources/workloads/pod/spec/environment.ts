/** Environment variables of containers (k8s: core/validation). */
import { invalidField, notFoundField } from '../../../../../machinery/field-error';
import { listAt, objectsAt, textAt, valueAt } from '../../../../../machinery/fields';
import { isJsonObject } from '../../../../../machinery/json';
import { nameProblems } from '../../../../../machinery/name-validation';
import type { JsonObject } from '../../../../../machinery/object';
import {
  all,
  collect,
  each,
  eachUnindexed,
  fields,
  isUnset,
  object,
  orEmpty,
  required,
  text,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import {
  configKeyProblems,
  dnsLabel,
  dnsSubdomain,
  environmentName,
  pathWithoutBacksteps,
} from '../../../validation/formats';
import { byName, containersOf } from '../container-lists';
import { containerResourceReference, fieldReference } from './downward-api';

const keySelector = fields({ name: orEmpty(dnsSubdomain), key: required(text(configKeyProblems)) });

const valueSources: Readonly<Record<string, Check>> = {
  fieldRef: fieldReference(
    'metadata.name',
    'metadata.namespace',
    'metadata.uid',
    'spec.nodeName',
    'spec.serviceAccountName',
    'status.hostIP',
    'status.hostIPs',
    'status.podIP',
    'status.podIPs',
  ),
  resourceFieldRef: containerResourceReference({ needsContainer: false }),
  configMapKeyRef: keySelector,
  secretKeyRef: keySelector,
  fileKeyRef: fields({
    key: required(environmentName),
    volumeName: required(dnsLabel),
    path: required(pathWithoutBacksteps),
  }),
};

const severalSources = 'may not have more than one field specified at a time';

const oneValue = object(({ value, valueFrom }, at) => {
  if (!isJsonObject(valueFrom)) return [];
  const count = Object.keys(valueFrom).length;
  const reject = (detail: string): FieldErrors => [invalidField(`${at}.valueFrom`, '', detail)];
  if (count === 0) {
    return reject(
      'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` ' +
        'or `fileKeyRef`',
    );
  }
  if (!isUnset(value)) return reject('may not be specified when `value` is not empty');
  return count > 1 ? reject(severalSources) : [];
});

export const env = each(
  fields({ name: required(environmentName), valueFrom: fields(valueSources) }),
  oneValue,
);

// Kubernetes checks these names as prefixes, so a trailing dash passes.
const namedSource = fields({
  name: required(text((name) => nameProblems('dnsSubdomain', name, true))),
});

const oneReference = object(({ configMapRef, secretRef }, at) => {
  if ((configMapRef === undefined) !== (secretRef === undefined)) return [];
  const detail =
    secretRef === undefined ? 'must specify one of: `configMapRef` or `secretRef`' : severalSources;
  return [invalidField(at, '', detail)];
});

export const envFrom = all(
  each(fields({ prefix: environmentName, configMapRef: namedSource, secretRef: namedSource })),
  eachUnindexed(oneReference),
);

/** Checks a pod spec: variables can be read only from files in an `emptyDir`. */
export const environmentFiles = object((spec, at) => {
  let volumes: ReadonlyMap<string, JsonObject> | undefined;
  return collect(containersOf(spec, at), ({ container, path }) =>
    collect(listAt(container, 'env'), (variable, i) => {
      const reference = valueAt(variable, 'valueFrom', 'fileKeyRef');
      if (reference === undefined) return [];
      volumes ??= byName(objectsAt(spec, 'volumes'));
      const name = textAt(reference, 'volumeName');
      const field = `${path}.env[${i}].valueFrom.fileKeyRef.volumeName`;
      const volume = volumes.get(name);
      if (volume === undefined) return [notFoundField(field, name)];
      if (volume['emptyDir'] !== undefined) return [];
      return [invalidField(field, name, 'referenced volume must be of type emptyDir')];
    }),
  );
});
