/** The formats that are enforced (k8s: apiextensions-apiserver's validation/formats.go). */
import type { FeatureGates } from '../../../features';
import { formatOf } from '../../../machinery/text-formats';

const NAME_FORMATS = ['k8sshortname', 'k8slongname'];
const NUMBER_FORMATS = new Map([
  ['integer', ['int32', 'int64']],
  ['number', ['float', 'double']],
]);

/** The formats of later versions, without their dashes. */
export function laterFormats(gates: FeatureGates): readonly string[] {
  return [
    ...(gates.isEnabled('CrdNameFormats') ? [] : NAME_FORMATS),
    ...(gates.isEnabled('CrdNumberFormats') ? [] : [...NUMBER_FORMATS.values()].flat()),
  ];
}

/** The formats that are not yet enforced in a schema's defaults, in this Kubernetes version. */
export function laterFormatsOfDefaults(gates: FeatureGates): readonly string[] {
  return gates.isEnabled('CrdNameFormatsInDefaults') ? [] : NAME_FORMATS;
}

/** Empty for a format that Kubernetes ignores: an unknown one, or one of another type. */
export function usedFormat(
  { type = '', format = '' }: { readonly type?: string; readonly format?: string },
  ignored: readonly string[],
): string {
  if (format === '' || ignored.includes(format.replaceAll('-', ''))) return '';
  const isText = type === '' || type === 'string';
  const isKnown = isText
    ? formatOf(format) !== undefined
    : NUMBER_FORMATS.get(type)?.includes(format);
  return isKnown === true ? format : '';
}
