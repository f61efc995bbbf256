/**
 * Keeps the Secret of each Certificate. As in cert-manager, a changed spec or a lost Secret causes
 * a new certificate, a changed CA does not, and the Secret outlives its Certificate.
 */
import { SECRETS } from '../../apiserver/controllers';
import { objectAt, textAt } from '../../apiserver/machinery/fields';
import type { Json, KubernetesObject } from '../../apiserver/machinery/object';
import { isApiError, quoted } from '../../apiserver/machinery/status';
import { formatTime } from '../../apiserver/machinery/time';
import { hexDigest } from '../../base/digest';
import type { CertificateSpec, KeyPair } from '../../base/ports/certificate-issuer';
import { certificateSpecOf } from './certificate-spec';
import { CERTIFICATES, CLUSTER_ISSUERS, ISSUERS } from './definitions';
import { signerOf, type Signer } from './issuers';
import { keyPairOf, notReady, secretText, writeStatus, type Readiness, type Step } from './step';

const CERTIFICATE_NAME = 'cert-manager.io/certificate-name';
/** A hash of the spec that a Secret was issued for. */
const ISSUED_FOR = 'keelson.dev/issued-for';

const READY: Readiness = { status: 'True', reason: 'Ready', message: 'The Secret is up to date' };

const OTHER_KEY = notReady(
  'CannotRegenerateKey',
  "The Secret's key differs from spec.privateKey, whose rotationPolicy is Never",
);

type SecretMetadata = Readonly<
  Record<'namespace' | 'name', string> & Record<'labels' | 'annotations', Record<string, string>>
>;

/** Issues a certificate if the Secret needs one, and writes the status. */
export async function reconcileCertificate(step: Step, object: KubernetesObject): Promise<void> {
  const { namespace = '' } = object.metadata;
  const subject = { kind: CERTIFICATES, object };
  const spec = certificateSpecOf(object);
  if (typeof spec === 'string') return writeStatus(step, subject, notReady('InvalidSpec', spec));
  const secret = await step.read(SECRETS, namespace, textAt(object, 'spec', 'secretName'));
  const rival = await otherOwner(step, object, secret);
  if (rival !== undefined) {
    const message = `The Secret belongs to Certificate ${quoted(rival)}`;
    return writeStatus(step, subject, notReady('IncorrectCertificate', message));
  }
  const nowMs = step.realClock.wallMs();
  const notAfterMs = step.pki.inspect(keyPairOf(secret))?.notAfterMs ?? 0;
  const metadata = secretMetadata(object, spec);
  const issuedFor = secret?.metadata.annotations?.[ISSUED_FOR];
  if (secret && issuedFor === metadata.annotations[ISSUED_FOR] && notAfterMs > nowMs) {
    if (!hasMetadata(secret, metadata)) return writeSecret(step, object, secret, { metadata });
    return writeStatus(step, subject, READY, { notAfter: formatTime(notAfterMs) });
  }
  const { readiness, ca } = await issuerOf(step, object);
  if (readiness.status === 'False') return writeStatus(step, subject, readiness);
  const keepsKey = textAt(object, 'spec', 'privateKey', 'rotationPolicy') === 'Never';
  const { key } = keyPairOf(secret);
  const fits = keepsKey ? step.pki.fits(key, spec.key) : undefined;
  if (fits === false) return writeStatus(step, subject, OTHER_KEY);
  const pair = await step.pki.issue({ ...spec, nowMs }, ca && keyPairOf(ca), fits && key);
  await writeSecret(step, object, secret, { metadata, stringData: filesOf(pair, ca) });
}

/** Two Certificates with one Secret would replace each other's content forever. */
async function otherOwner(
  step: Step,
  { metadata: { namespace = '', name } }: KubernetesObject,
  secret: KubernetesObject | undefined,
): Promise<string | undefined> {
  const owner = secret?.metadata.annotations?.[CERTIFICATE_NAME];
  if (owner === undefined || owner === name) return undefined;
  const other = await step.read(CERTIFICATES, namespace, owner);
  return textAt(other, 'spec', 'secretName') === secret?.metadata.name ? owner : undefined;
}

function issuerRefOf(spec: Json | undefined): Record<'name' | 'kind' | 'group', string> {
  return {
    name: textAt(spec, 'issuerRef', 'name'),
    kind: textAt(spec, 'issuerRef', 'kind') || ISSUERS.kind,
    group: textAt(spec, 'issuerRef', 'group') || ISSUERS.group,
  };
}

async function issuerOf(step: Step, { metadata, spec }: KubernetesObject): Promise<Signer> {
  const { name, kind: kindName, group } = issuerRefOf(spec);
  const kind = [ISSUERS, CLUSTER_ISSUERS].find((each) => each.kind === kindName);
  const pending = (why: string): Signer => ({
    readiness: notReady('Pending', `${kindName} ${quoted(name)} ${why}`),
  });
  if (kind?.group !== group) return pending("is unknown to keelson's stand-in for cert-manager");
  const issuer = await step.read(kind, kind === ISSUERS ? (metadata.namespace ?? '') : '', name);
  if (issuer === undefined) return pending('does not exist');
  const signer = await signerOf(step, issuer);
  const { status, message } = signer.readiness;
  return status === 'True' ? signer : pending(`is not Ready: ${message}`);
}

/** `ca.crt` is the root, and `tls.crt` the chain without it. */
function filesOf(
  { certificate, key }: KeyPair,
  ca: KubernetesObject | undefined,
): Record<string, string> {
  const chain = secretText(ca, 'tls.crt');
  const root = secretText(ca, 'ca.crt') || chain || certificate;
  return { 'tls.crt': certificate + (chain === root ? '' : chain), 'tls.key': key, 'ca.crt': root };
}

/** This write causes another reconcile, which makes the Certificate Ready. */
async function writeSecret(
  step: Step,
  object: KubernetesObject,
  existing: KubernetesObject | undefined,
  content: { readonly metadata: SecretMetadata; readonly stringData?: Record<string, string> },
): Promise<void> {
  try {
    await (existing === undefined
      ? step.client.create(SECRETS, { ...content, type: 'kubernetes.io/tls' })
      : step.client.patch(SECRETS, existing, content));
  } catch (error) {
    const isFinal = isApiError(error, 'Invalid');
    if (isFinal || isApiError(error, 'Forbidden')) {
      const readiness = notReady('SecretRejected', error.message);
      await writeStatus(step, { kind: CERTIFICATES, object }, readiness);
    }
    if (!isFinal) throw error;
  }
}

/** The hash covers only what is certified, since a new key would break a running server's trust. */
function secretMetadata(
  { metadata: { namespace = '', name = '' }, spec }: KubernetesObject,
  certified: Omit<CertificateSpec, 'nowMs'>,
): SecretMetadata {
  const template = (field: string): Record<string, string> =>
    objectAt(spec, 'secretTemplate', field) as Record<string, string>;
  const hash = hexDigest('sha256', JSON.stringify([certified, issuerRefOf(spec)])).slice(0, 16);
  return {
    namespace,
    name: textAt(spec, 'secretName'),
    labels: template('labels'),
    annotations: { ...template('annotations'), [CERTIFICATE_NAME]: name, [ISSUED_FOR]: hash },
  };
}

function hasMetadata({ metadata }: KubernetesObject, wanted: SecretMetadata): boolean {
  return (['labels', 'annotations'] as const).every((field) =>
    Object.entries(wanted[field]).every(([key, value]) => metadata[field]?.[key] === value),
  );
}
