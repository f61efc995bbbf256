/** IPAddresses and ServiceCIDRs (k8s: networking/validation). */
import { listAt, objectAt, textAt } from '../../../machinery/fields';
import type { TablePrinter } from '../../../machinery/table';
import type { BuiltinKind, GatedKind } from '../builtin-kind';
import { ageOf, column, nameColumn, printer, scalarText } from '../printers/columns';
import {
  always,
  immutable,
  immutableValue,
  onCreate,
  type ChangeCheck,
} from '../validation/change';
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

const addressPrinter: TablePrinter = {
  columns: [nameColumn, column('ParentRef')],
  // k8s sends the age as a cell without a column.
  cells: (object, nowMs) => {
    const parent = objectAt(object, 'spec', 'parentRef');
    const resource = [textAt(parent, 'resource'), textAt(parent, 'group')]
      .filter(Boolean)
      .join('.');
    const path = [resource.toLowerCase(), textAt(parent, 'namespace'), textAt(parent, 'name')];
    return [object.metadata.name ?? '', path.filter(Boolean).join('/'), ageOf(object, nowMs)];
  },
};

/** An IPAddress is named by its canonical address, and its parent is immutable. */
export const ipAddressKind: BuiltinKind = {
  group: 'networking.k8s.io',
  kind: 'IPAddress',
  shortNames: ['ip'],
  nameRule: 'pathSegment',
  validate: always(
    fields({
      metadata: fields({ name: canonicalAddress }),
      spec: fields({ parentRef: required(parentRef) }),
    }),
  ),
  validateUpdate: immutable('spec.parentRef'),
  printer: addressPrinter,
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
  const ranges = listAt(found, 'spec', 'cidrs');
  const before = listAt(old, 'spec', 'cidrs');
  const isUpgrade = before.length === 1 && ranges.length === 2;
  if (ranges.length !== before.length && !isUpgrade) return immutableValue(ranges, 'spec.cidrs');
  const errors = before.flatMap((range, i) =>
    range === ranges[i] ? [] : immutableValue(ranges[i], `spec.cidrs[${i}]`),
  );
  return isUpgrade ? [...errors, ...cidrs(ranges, 'spec.cidrs')] : errors;
};

/** Describes ServiceCIDRs. */
export const serviceCidrKind: GatedKind = (gates) => ({
  group: 'networking.k8s.io',
  kind: 'ServiceCIDR',
  validate: onCreate(fields({ spec: fields({ cidrs }) })),
  validateUpdate: cidrsChange,
  statusKeepsMetadata: true,
  ...(!gates.isEnabled('ServiceCIDRStatusFieldWiping') && {
    writesStatus: true,
    unownedFields: {},
  }),
  printer: printer([column('CIDRs')], (object) => [
    listAt(object, 'spec', 'cidrs').map(scalarText).join(','),
  ]),
});
