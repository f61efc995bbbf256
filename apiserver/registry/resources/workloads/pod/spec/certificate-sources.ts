/** The sources of a projected volume that hold certificates (k8s: core/validation). */
import { requiredField } from '../../../../../machinery/field-error';
import { textAt } from '../../../../../machinery/fields';
import { labelSelectorErrors } from '../../../../../machinery/label-validation';
import type { Json } from '../../../../../machinery/object';
import {
  all,
  alwaysOneOf,
  fields,
  invalidIfSet,
  object,
  required,
  text,
  when,
} from '../../../validation/check';
import { fileOwner, pathInVolume } from '../../../validation/formats';
import {
  bundleNameProblems,
  certificateLifetime,
  signerAnnotations,
  signerName,
} from '../../../validation/signers';

const FILES = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const;

const bundleName = text((name) =>
  bundleNameProblems(name.split(':').slice(0, -1).join('/'), name).map(
    (problem) => `not a valid clustertrustbundlename: ${problem}`,
  ),
);

const byName = fields({
  name: all(required(undefined, 'must be a valid object name'), bundleName),
  labelSelector: invalidIfSet('labelSelector must be unset if name is specified'),
});

const bySigner = fields({
  signerName: all(required(undefined, 'must be a valid signer name'), required(signerName)),
  labelSelector: labelSelectorErrors,
});

const byBoth = invalidIfSet('only one of name and signerName may be used');

/** The field `clusterTrustBundle`. */
export const trustBundleSource = all(
  object((source, at) => {
    const hasSigner = source['signerName'] !== undefined;
    if (source['name'] !== undefined) return (hasSigner ? byBoth : byName)(source, at);
    if (hasSigner) return bySigner(source, at);
    return [requiredField(at, 'either name or signerName must be specified')];
  }),
  fields({ user: fileOwner, path: required(pathInVolume) }),
);

/** The field `podCertificate`. */
export const podCertificateSource = all(
  fields({
    signerName: required(signerName),
    userAnnotations: signerAnnotations,
    user: fileOwner,
    keyType: alwaysOneOf('RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519'),
  }),
  certificateLifetime,
  ...FILES.map((name) => fields({ [name]: pathInVolume })),
  when(
    (source) => FILES.every((name) => source[name] === undefined),
    (_, at) => [
      requiredField(
        at,
        'specify at least one of credentialBundlePath, keyPath, and certificateChainPath',
      ),
    ],
  ),
);

/** The paths of the files that these two fields of a source write. */
export function certificatePaths(source: Json): readonly string[] {
  const paths = FILES.map((name) => textAt(source, 'podCertificate', name));
  return [textAt(source, 'clusterTrustBundle', 'path'), ...paths].filter((path) => path !== '');
}
