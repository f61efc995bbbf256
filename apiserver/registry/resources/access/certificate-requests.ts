/** CertificateSigningRequests (k8s: certificates/validation, registry/certificates). */
import { pathField } from '../../../machinery/field-selector';
import { conditionOf, numberAt, objectAt, textAt, withoutFields } from '../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import { humanDuration } from '../../../machinery/time';
import type { StrategyContext } from '../../strategy';
import type { GatedKind } from '../builtin-kind';
import { ageColumn, ageOf, column, nameColumn, none } from '../printers/columns';
import { onCreate } from '../validation/change';
import { all, each, fields, number, oneOf, orEmpty, required, textThat } from '../validation/check';
import { uniqueItems } from '../validation/lists';
import { signerName } from '../validation/signers';
import { approval, signing } from './certificate-status';

const USAGES = [
  'any',
  'cert sign',
  'client auth',
  'code signing',
  'content commitment',
  'crl sign',
  'data encipherment',
  'decipher only',
  'digital signature',
  'email protection',
  'encipher only',
  'ipsec end system',
  'ipsec tunnel',
  'ipsec user',
  'key agreement',
  'key encipherment',
  'microsoft sgc',
  'netscape sgc',
  'ocsp signing',
  's/mime',
  'server auth',
  'signing',
  'timestamping',
];

const pemRequest = textThat(
  (request) => Buffer.from(request, 'base64').includes('-----BEGIN CERTIFICATE REQUEST-----'),
  'PEM block type must be CERTIFICATE REQUEST',
);

const notLegacy = textThat(
  (name) => name !== 'kubernetes.io/legacy-unknown',
  'the legacy signerName is not allowed via this API version',
);

/** The requester is the authenticated user, whatever the client says. */
function withRequester(spec: JsonObject, { user }: StrategyContext): JsonObject {
  return {
    ...withoutFields(spec, 'uid', 'groups', 'extra'),
    username: user.name,
    ...(user.uid === '' ? {} : { uid: user.uid }),
    ...(user.groups.length === 0 ? {} : { groups: user.groups }),
    ...(Object.keys(user.extra).length === 0 ? {} : { extra: user.extra }),
  };
}

const requestPrinter: TablePrinter = {
  columns: [
    nameColumn,
    ageColumn,
    column('SignerName'),
    column('Requestor'),
    column('RequestedDuration'),
    column('Condition'),
  ],
  cells: (object, nowMs) => {
    const seconds = numberAt(object, 'spec', 'expirationSeconds');
    return [
      object.metadata.name ?? '',
      ageOf(object, nowMs),
      textAt(object, 'spec', 'signerName') || none,
      textAt(object, 'spec', 'username'),
      seconds === undefined ? none : humanDuration(seconds * 1000),
      signingCondition(object),
    ];
  },
};

function signingCondition(object: KubernetesObject): string {
  const has = (type: string): boolean => conditionOf(object, type) !== undefined;
  const states = [['Denied', 'Approved'].find(has) ?? 'Pending'];
  if (has('Failed')) states.push('Failed');
  if (textAt(object, 'status', 'certificate') !== '') states.push('Issued');
  return states.join(',');
}

/** An update cannot change the spec. */
export const certificateSigningRequestKind: GatedKind = (gates) => ({
  group: 'certificates.k8s.io',
  kind: 'CertificateSigningRequest',
  shortNames: ['csr'],
  nameRule: 'pathSegment',
  prepare: (request, old, context) => ({
    ...request,
    spec: old?.['spec'] ?? withRequester(objectAt(request, 'spec'), context),
  }),
  validate: onCreate(
    fields({
      spec: fields({
        request: orEmpty(pemRequest),
        usages: required(all(each(oneOf(...USAGES)), uniqueItems)),
        signerName: required(all(notLegacy, signerName)),
        expirationSeconds: number(
          (seconds) => seconds >= 600,
          'may not specify a duration less than 600 seconds (10 minutes)',
        ),
      }),
    }),
  ),
  ...signing(gates),
  parts: { approval: approval(gates) },
  unownedFields: { '': ['spec'], approval: ['status.certificate'], status: ['status.conditions'] },
  selectableFields: [pathField('spec.signerName')],
  printer: requestPrinter,
});
