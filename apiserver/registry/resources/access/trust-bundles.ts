/** ClusterTrustBundles (k8s: certificates/validation). */
import { pemBlocks } from '../../../auth';
import { invalidField } from '../../../machinery/field-error';
import { pathField } from '../../../machinery/field-selector';
import { textAt } from '../../../machinery/fields';
import type { GatedKind } from '../builtin-kind';
import { column, nameColumn, none } from '../printers/columns';
import { always, immutable } from '../validation/change';
import { fields, maxBytes, object, present, text, untilError } from '../validation/check';
import { bundleNameProblems, signerName } from '../validation/signers';

function anchorProblems(pem: string): readonly string[] {
  const blocks = pemBlocks(pem);
  if (blocks.length === 0) return ['at least one trust anchor must be provided'];
  const indexes = new Map<string, readonly number[]>();
  const problems = blocks.flatMap(({ type, certificate }, i) => {
    if (type !== 'CERTIFICATE') return `entry ${i} has bad block type: ${type}`;
    if (certificate === undefined) return `entry ${i} does not parse as X.509`;
    const { ca, fingerprint256 } = certificate;
    indexes.set(fingerprint256, [...(indexes.get(fingerprint256) ?? []), i]);
    return ca ? [] : `entry ${i} does not have the CA bit set`;
  });
  if (problems.length > 0) return problems;
  const repeats = [...indexes.values()].filter(({ length }) => length > 1);
  return repeats.map((each) => `duplicate trust anchor (indices [${each.join(' ')}])`);
}

const trustBundle = untilError(maxBytes(1024 * 1024), (value, at) =>
  anchorProblems(textAt(value)).map((problem) => invalidField(at, '<value omitted>', problem)),
);

const names = object(({ metadata, spec }) => {
  const signer = textAt(spec, 'signerName');
  const generateName = text((prefix) => bundleNameProblems(signer, prefix, true));
  const name = text((found) => bundleNameProblems(signer, found));
  return fields({ generateName, name })(metadata, 'metadata');
});

/** Describes ClusterTrustBundles. */
export const clusterTrustBundleKind: GatedKind = (gates) => ({
  group: 'certificates.k8s.io',
  kind: 'ClusterTrustBundle',
  nameRule: 'pathSegment',
  allowUnconditionalUpdate: false,
  ...(gates.isEnabled('CertificateGenerations') && { generationFields: ['spec'] }),
  validate: always(
    names,
    fields({ spec: fields({ signerName: present(signerName), trustBundle }) }),
  ),
  validateUpdate: immutable('spec.signerName'),
  selectableFields: [pathField('spec.signerName')],
  printer: {
    columns: [nameColumn, column('SignerName')],
    cells: ({ metadata, spec }) => [metadata.name ?? '', textAt(spec, 'signerName') || none],
  },
});
