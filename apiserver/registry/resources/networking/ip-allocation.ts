/** IPAddresses and ServiceCIDRs (k8s: networking/validation). */
import { listAt, textAt } from '../../../machinery/fields';
import type { KindRules } from '../kind-rules';
import { immutable, immutableValue, type ChangeCheck } from '../validation/change';
import { all, each, fields, present, required, untilError } from '../validation/check';
import { canonicalAddress, canonicalCidr, parseCidr } from '../validation/cidrs';
import { dnsSubdomain, pathSegment } from '../validation/formats';
import { listThat } from '../validation/lists';

const parentRef = fields({
  group: present(dnsSubdomain),
  resource: required(pathSegment),
  name: required(pathSegment),
  namespace: pathSegment,
});

/** An IPAddress is named by its canonical address, and its parent is immutable. */
export const ipAddressRules: KindRules = {
  check: fields({
    metadata: fields({ name: canonicalAddress }),
    spec: fields({ parentRef: required(parentRef) }),
  }),
  change: immutable('spec.parentRef'),
};

const onePerFamily = listThat((ranges) => {
  const [first, second] = ranges.map((range) => parseCidr(textAt(range))?.family);
  return first === undefined || first !== second;
}, 'may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64');

const cidrs = untilError(
  required(undefined, 'at least one CIDR required'),
  listThat((ranges) => ranges.length <= 2, 'may only hold up to 2 values'),
  all(each(canonicalCidr), onePerFamily),
);

/** The only allowed change is to add a CIDR of the second family. */
const cidrsChange: ChangeCheck = (found, old) => {
  const [ranges, before] = [listAt(found, 'spec', 'cidrs'), listAt(old, 'spec', 'cidrs')];
  const isUpgrade = before.length === 1 && ranges.length === 2;
  if (ranges.length !== before.length && !isUpgrade) return immutableValue(ranges, 'spec.cidrs');
  const errors = before.flatMap((range, i) =>
    range === ranges[i] ? [] : immutableValue(ranges[i], `spec.cidrs[${i}]`),
  );
  return isUpgrade ? [...errors, ...cidrs(ranges, 'spec.cidrs')] : errors;
};

/** Validates a ServiceCIDR's ranges on create, and restricts later changes to them. */
export const serviceCidrRules: KindRules = {
  checkNew: fields({ spec: fields({ cidrs }) }),
  change: cidrsChange,
  statusKeepsMetadata: true,
};
