/** References of a pod to its own fields and resources (k8s: core/validation, core/pods). */
import {
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../../../machinery/field-error';
import { textAt } from '../../../../../machinery/fields';
import { all, object, type Check, type FieldErrors } from '../../../validation/check';
import { qualifiedName } from '../../../validation/formats';

/** All fields that a reference may name. Each place of use allows a subset. */
const knownFields: readonly string[] = [
  'metadata.annotations',
  'metadata.labels',
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.restartPolicy',
  'spec.serviceAccountName',
  'spec.schedulerName',
  'status.phase',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs',
];

/** `{apiVersion, fieldPath}`: one of `supported`, or one label or annotation. */
export function fieldReference(...supported: readonly string[]): Check {
  return object((reference, at) => {
    const version = textAt(reference, 'apiVersion');
    const path = textAt(reference, 'fieldPath');
    if (version === '') return [requiredField(`${at}.apiVersion`, '')];
    if (path === '') return [requiredField(`${at}.fieldPath`, '')];
    if (version !== 'v1') {
      const detail = `error converting fieldPath: unsupported pod version: ${version}`;
      return [invalidField(`${at}.fieldPath`, path, detail)];
    }
    const subscript = path.endsWith("']") ? /^(.+?)\['(.*)'\]$/s.exec(path) : null;
    if (subscript !== null) return subscriptErrors(path, subscript, at);
    const field = path === 'spec.host' ? 'spec.nodeName' : path;
    if (!knownFields.includes(field)) {
      const detail = `error converting fieldPath: field label not supported: ${path}`;
      return [invalidField(`${at}.fieldPath`, path, detail)];
    }
    return supported.includes(field) ? [] : [unsupportedField(`${at}.fieldPath`, field, supported)];
  });
}

function subscriptErrors(
  path: string,
  [, field, key = '']: RegExpExecArray,
  at: string,
): FieldErrors {
  if (field === 'metadata.annotations') return qualifiedName(key.toLowerCase(), at);
  if (field === 'metadata.labels') return qualifiedName(key, at);
  const detail = `error converting fieldPath: field label does not support subscript: ${path}`;
  return [invalidField(`${at}.fieldPath`, path, detail)];
}

const amounts = ['cpu', 'ephemeral-storage', 'memory'];
const containerFields = ['limits', 'requests'].flatMap((kind) =>
  amounts.map((name) => `${kind}.${name}`),
);
const byteDivisors = [
  '1',
  '1k',
  '1M',
  '1G',
  '1T',
  '1P',
  '1E',
  '1Ki',
  '1Mi',
  '1Gi',
  '1Ti',
  '1Pi',
  '1Ei',
];

/** `{containerName, resource, divisor}` */
export function containerResourceReference(rule: { readonly needsContainer: boolean }): Check {
  const named = object((reference, at) => {
    const resource = textAt(reference, 'resource');
    if (rule.needsContainer && textAt(reference, 'containerName') === '') {
      return [requiredField(`${at}.containerName`, '')];
    }
    if (resource === '') return [requiredField(`${at}.resource`, '')];
    return isKnownResource(resource)
      ? []
      : [unsupportedField(`${at}.resource`, resource, containerFields)];
  });
  return all(
    named,
    object((each, at) => divisorErrors(each, at)),
  );
}

function isKnownResource(resource: string): boolean {
  return containerFields.includes(resource) || /^(limits|requests)\.hugepages-/.test(resource);
}

function divisorErrors(reference: Parameters<typeof textAt>[0], at: string): FieldErrors {
  const resource = textAt(reference, 'resource');
  const divisor = textAt(reference, 'divisor');
  if (divisor === '' || divisor === '0' || !isKnownResource(resource)) return [];
  const isCpu = resource.endsWith('.cpu');
  if ((isCpu ? ['1m', '1'] : byteDivisors).includes(divisor)) return [];
  const kind = resource.includes('hugepages') ? 'hugepages' : 'memory';
  const what = resource.endsWith('ephemeral-storage') ? 'local ephemeral storage' : kind;
  const detail = isCpu
    ? "only divisor's values 1m and 1 are supported with the cpu resource"
    : `only divisor's values ${byteDivisors.join(', ')} are supported with the ${what} resource`;
  return [invalidField(`${at}.divisor`, resource, detail)];
}
