/**
 * Keeps the Secret of each Certificate. As in cert-manager, a changed spec or a lost Secret causes
 * a new certificate, a changed CA does not, and the Secret outlives its Certificate.
 */
import { SECRETS } from '../../apiserver/controllers';
import { numberAt, textAt } from '../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { isApiError, quoted } from '../../apiserver/machinery/status';
import { formatTime } from '../../apiserver/machinery/time';
import type { Chain } from '../../base/ports/certificate-issuer';
import { certificateSpecOf, renewalMsOf } from './certificate-spec';
import { CERTIFICATES, CLUSTER_ISSUERS, ISSUERS } from './definitions';
import { issuerRefOf, signerOf, type Signer } from './issuers';
import {
  CERTIFICATE_NAME,
  hasMetadata,
  ISSUED_FOR,
  metadataPatch,
  secretMetadata,
  type SecretMetadata,
} from './secret-metadata';
import { keyPairOf, notReady, secretText, writeStatus, type Readiness, type Step } from './step';

/** Carries the number of an issuance to the status. */
const REVISION = 'keelson.dev/revision';
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

const BROKEN_CHAIN = notReady(
  'Failed',
  "The certificates in the issuer's Secret form no single chain",
);
const READY: Readiness = { status: 'True', reason: 'Ready', message: 'The Secret is up to date' };

const OTHER_KEY = notReady(
  'CannotRegenerateKey',
  "The Secret's key differs from spec.privateKey, whose rotationPolicy is Never",
);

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
  const validity = step.pki.inspect(keyPairOf(secret));
  const metadata = formerMetadata(object, secret) ?? secretMetadata(object, spec);
  const { [ISSUED_FOR]: issuedFor, [REVISION]: revision } = secret?.metadata.annotations ?? {};
  if (
    secret &&
    validity &&
    issuedFor === metadata.annotations[ISSUED_FOR] &&
    validity.notAfterMs > nowMs
  ) {
    if (!hasMetadata(secret, metadata)) return writeSecret(step, object, secret, { metadata });
    return writeStatus(step, subject, READY, {
      notBefore: formatTime(validity.notBeforeMs),
      notAfter: formatTime(validity.notAfterMs),
      renewalTime: formatTime(renewalMsOf(object, validity)),
      revision: Number(revision) || 1,
    });
  }
  const { readiness, ca } = await issuerOf(step, object);
  if (readiness.status === 'False') return writeStatus(step, subject, readiness);
  const keepsKey = textAt(object, 'spec', 'privateKey', 'rotationPolicy') === 'Never';
  const { key } = keyPairOf(secret);
  const fits = keepsKey ? step.pki.fits(key, spec.key) : undefined;
  if (fits === false) return writeStatus(step, subject, OTHER_KEY);
  const chain = ca && chainOf(step, ca);
  if (ca && !chain) return writeStatus(step, subject, BROKEN_CHAIN);
  const pair = await step.pki.issue({ ...spec, nowMs }, ca && keyPairOf(ca), fits && key);
  const issued = secretMetadata(object, spec);
  const next = String((numberAt(object, 'status', 'revision') ?? 0) + 1);
  await writeSecret(step, object, secret, {
    metadata: { ...issued, annotations: { ...issued.annotations, [REVISION]: next } },
    stringData: {
      'tls.crt': [pair.certificate, ...(chain?.intermediates ?? [])].join(''),
      'tls.key': pair.key,
      'ca.crt': chain?.top ?? pair.certificate,
    },
  });
}

/**
 * Defined if keelson 0.4.0, which used the object's name as the default common name, issued the
 * Secret for this spec. It stays, since an upgrade must not replace a key.
 */
function formerMetadata(
  object: KubernetesObject,
  secret: KubernetesObject | undefined,
): SecretMetadata | undefined {
  const { annotations = {} } = secret?.metadata ?? {};
  const spec = certificateSpecOf(object, object.metadata.name);
  if (typeof spec === 'string' || REVISION in annotations) return undefined;
  const metadata = secretMetadata(object, spec);
  return metadata.annotations[ISSUED_FOR] === annotations[ISSUED_FOR] ? metadata : undefined;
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

/** The chain in a CA's Secret. cert-manager reads only the first certificate of `ca.crt`. */
function chainOf({ pki }: Step, ca: KubernetesObject): Chain | undefined {
  const blocks = (key: string): readonly string[] =>
    secretText(ca, key).match(PEM_CERTIFICATE) ?? [];
  return pki.chain([...blocks('tls.crt'), ...blocks('ca.crt').slice(0, 1)]);
}

/** Writes the Certificate's Secret. That causes another reconcile, which makes it Ready. */
async function writeSecret(
  step: Step,
  object: KubernetesObject,
  existing: KubernetesObject | undefined,
  content: { readonly metadata: SecretMetadata; readonly stringData?: Record<string, string> },
): Promise<void> {
  try {
    await (existing === undefined
      ? step.client.create(SECRETS, { ...content, type: 'kubernetes.io/tls' })
      : step.client.patch(SECRETS, existing, {
          ...content,
          metadata: metadataPatch(existing, content.metadata),
        }));
  } catch (error) {
    const isFinal = isApiError(error, 'Invalid');
    if (isFinal || isApiError(error, 'Forbidden')) {
      const readiness = notReady('SecretRejected', error.message);
      await writeStatus(step, { kind: CERTIFICATES, object }, readiness);
    }
    if (!isFinal) throw error;
  }
}
