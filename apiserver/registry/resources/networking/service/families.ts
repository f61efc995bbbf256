/**
 * Decides the IP families of a Service from its spec and the cluster's ranges.
 * k8s: initIPFamilyFields in pkg/registry/core/service/storage/alloc.go.
 */
import { invalidField, type FieldError } from '../../../../machinery/field-error';
import type { FieldName } from '../../../../machinery/field-names';
import { objectAt, textAt, textsAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject } from '../../../../machinery/object';
import { familyOf } from '../../validation/addresses';

/** The fields of a Service's spec that are decided here. */
export interface Families {
  readonly ipFamilyPolicy: string;
  readonly ipFamilies: readonly string[];
  /** The addresses that were requested or are kept; a family without one gets a new address. */
  readonly clusterIPs: readonly string[];
}

const POLICY = 'spec.ipFamilyPolicy';
const LISTS = [
  { field: 'clusterIPs', one: 'cluster IP', many: 'cluster IPs' },
  { field: 'ipFamilies', one: 'IP family', many: 'IP families' },
] as const;

/** `oldSpec` is empty for a new Service. `configured` has the cluster's primary family first. */
export function resolveFamilies(
  spec: JsonObject,
  oldSpec: JsonObject,
  configured: readonly string[],
): { readonly families: Families; readonly errors: readonly FieldError[] } {
  // The user supplies the endpoints of such a Service, so they may be of any family.
  const isOpen =
    textAt(spec, 'clusterIP') === 'None' && Object.keys(objectAt(spec, 'selector')).length === 0;
  const policy = textAt(spec, 'ipFamilyPolicy') || (isOpen ? 'RequireDualStack' : 'SingleStack');
  const isUnchanged = (field: string): boolean => sameJson(spec[field], oldSpec[field]);
  const list = (field: FieldName): readonly string[] =>
    textsAt(spec, field).slice(0, policy === 'SingleStack' && isUnchanged(field) ? 1 : undefined);
  const given = {
    ipFamilyPolicy: policy,
    ipFamilies: list('ipFamilies'),
    clusterIPs: list('clusterIPs'),
  };
  // A Service keeps what it has when the cluster's ranges change.
  if (given.clusterIPs.length > 0 && [...Object.keys(given), 'selector'].every(isUnchanged)) {
    return { families: given, errors: [] };
  }
  const usable = isOpen ? [...new Set([...configured, 'IPv4', 'IPv6'])] : configured;
  const implied = given.clusterIPs.filter((address) => address !== 'None').map(familyOf);
  const wanted = new Set([...given.ipFamilies, ...implied, ...usable]);
  const ipFamilies = [...wanted].slice(0, policy === 'SingleStack' ? 1 : 2);
  const errors = [...policyErrors(given, oldSpec), ...addressErrors(given, usable)];
  return {
    families: { ...given, ipFamilies },
    errors: errors.length > 0 ? errors : clusterErrors(given, usable),
  };
}

function policyErrors(given: Families, oldSpec: JsonObject): readonly FieldError[] {
  const { ipFamilyPolicy: policy } = given;
  return LISTS.flatMap(({ field, one, many }) => {
    const { length } = given[field];
    if (policy === 'SingleStack') {
      const detail = `must be 'RequireDualStack' or 'PreferDualStack' when multiple ${many} are specified`;
      return length > 1 ? [invalidField(POLICY, policy, detail)] : [];
    }
    const isReduced = length > 0 && length < textsAt(oldSpec, field).length;
    const detail = `must be 'SingleStack' to release the secondary ${one}`;
    return isReduced ? [invalidField(POLICY, policy, detail)] : [];
  });
}

function addressErrors(given: Families, usable: readonly string[]): readonly FieldError[] {
  return given.clusterIPs.flatMap((address, i) => {
    const family = familyOf(address);
    if (address === 'None' || i < given.ipFamilies.length || usable.includes(family)) return [];
    const detail = `${family} is not configured on this cluster`;
    return [invalidField(`spec.clusterIPs[${i}]`, given.clusterIPs, detail)];
  });
}

function clusterErrors(given: Families, usable: readonly string[]): readonly FieldError[] {
  const errors: FieldError[] = [];
  if (given.ipFamilyPolicy === 'RequireDualStack' && usable.length < 2) {
    const detail = 'this cluster is not configured for dual-stack services';
    errors.push(invalidField(POLICY, given.ipFamilyPolicy, detail));
  }
  for (const [i, family] of given.ipFamilies.entries()) {
    if (usable.includes(family)) continue;
    errors.push(invalidField(`spec.ipFamilies[${i}]`, family, 'not configured on this cluster'));
  }
  return errors;
}
