/**
 * Keeps the Secret of each Certificate. As in cert-manager, a changed spec or a lost Secret causes
 * a new certificate, a changed CA does not, and the Secret outlives its Certificate.
 */
import { SECRETS } from '../../apiserver/controllers';
import { objectAt, textAt } from '../../apiserver/machinery/fields';
import { canonicalJson } from '../../apiserver/machinery/json';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { quoted } from '../../apiserver/machinery/status';
import { formatTime } from '../../apiserver/machinery/time';
import type { KeyPair } from '../../base/ports/certificate-issuer';
import { digestOf } from '../kubelet/container-id';
import { certificateSpecOf } from './certificate-spec';
import { CERTIFICATES, CLUSTER_ISSUERS, ISSUERS } from './definitions';
import { signerOf, type Signer } from './issuers';
import { keyPairOf, notReady, secretText, writeStatus, type Readiness, type Step } from './step';

const CERTIFICATE_NAME = 'cert-manager.io/certificate-name';
/** A hash of the spec that a Secret was issued for. */
const ISSUED_FOR = 'keelson.dev/issued-for';

const READY: Readiness = { status: 'True', reason: 'Ready', message: 'The Secret is up to date' };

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
  if (secret?.metadata.annotations?.[ISSUED_FOR] === hashOf(object) && notAfterMs > nowMs) {
    return writeStatus(step, subject, READY, { notAfter: formatTime(notAfterMs) });
  }
  const { readiness, ca } = await issuerOf(step, object);
  if (readiness.status === 'False') return writeStatus(step, subject, readiness);
  const pair = await step.pki.issue({ ...spec, nowMs }, ca && keyPairOf(ca));
  // This write causes another reconcile, which makes the Certificate Ready.
  await writeSecret(step, object, secret, filesOf(pair, ca));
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

async function issuerOf(step: Step, { metadata, spec }: KubernetesObject): Promise<Signer> {
  const name = textAt(spec, 'issuerRef', 'name');
  const kindName = textAt(spec, 'issuerRef', 'kind') || ISSUERS.kind;
  const group = textAt(spec, 'issuerRef', 'group') || ISSUERS.group;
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

async function writeSecret(
  { client }: Step,
  certificate: KubernetesObject,
  existing: KubernetesObject | undefined,
  stringData: Record<string, string>,
): Promise<void> {
  const { namespace = '', name = '' } = certificate.metadata;
  const template = (field: string): Record<string, string> =>
    objectAt(certificate, 'spec', 'secretTemplate', field) as Record<string, string>;
  const metadata = {
    namespace,
    name: textAt(certificate, 'spec', 'secretName'),
    labels: template('labels'),
    annotations: {
      ...template('annotations'),
      [CERTIFICATE_NAME]: name,
      [ISSUED_FOR]: hashOf(certificate),
    },
  };
  await (existing === undefined
    ? client.create(SECRETS, { metadata, type: 'kubernetes.io/tls', stringData })
    : client.patch(SECRETS, existing, { metadata, stringData }));
}

function hashOf({ spec = null }: KubernetesObject): string {
  return digestOf(canonicalJson(spec)).slice(0, 16);
}
