/** Issuers and ClusterIssuers. Only self-signed and CA issuers become Ready. */
import { SECRETS, type Kind } from '../../apiserver/controllers';
import { textAt, valueAt } from '../../apiserver/machinery/fields';
import type { Json, KubernetesObject } from '../../apiserver/machinery/object';
import { quoted } from '../../apiserver/machinery/status';
import { CLUSTER_NAMESPACE, ISSUERS } from './definitions';
import { keyPairOf, notReady, writeStatus, type Readiness, type Step } from './step';

/** Whether an issuer can sign, and with what. */
export interface Signer {
  readonly readiness: Readiness;
  /** The Secret of a CA issuer. */
  readonly ca?: KubernetesObject;
}

/** The issuer that a Certificate's spec names, with the defaults. */
export function issuerRefOf(spec: Json | undefined): Record<'name' | 'kind' | 'group', string> {
  return {
    name: textAt(spec, 'issuerRef', 'name'),
    kind: textAt(spec, 'issuerRef', 'kind') || ISSUERS.kind,
    group: textAt(spec, 'issuerRef', 'group') || ISSUERS.group,
  };
}

/** Judges an issuer by its spec and Secret, since its status may lag. */
export async function signerOf(step: Step, issuer: KubernetesObject): Promise<Signer> {
  if (valueAt(issuer, 'spec', 'selfSigned') !== undefined) {
    return { readiness: { status: 'True', reason: 'IsReady', message: '' } };
  }
  if (valueAt(issuer, 'spec', 'ca') === undefined) {
    const message = "keelson's stand-in for cert-manager has only selfSigned and ca issuers";
    return { readiness: notReady('Unsupported', message) };
  }
  const namespace = issuer.metadata.namespace ?? CLUSTER_NAMESPACE;
  const name = textAt(issuer, 'spec', 'ca', 'secretName');
  const what = `Secret ${quoted(name)} in namespace ${quoted(namespace)}`;
  const ca = await step.read(SECRETS, namespace, name);
  if (ca === undefined) return { readiness: notReady('ErrGetKeyPair', `${what} does not exist`) };
  if (step.pki.inspect(keyPairOf(ca))?.isCa !== true) {
    return { readiness: notReady('ErrInvalidKeyPair', `${what} holds no CA with its key`) };
  }
  return { readiness: { status: 'True', reason: 'KeyPairVerified', message: `${what} signs` }, ca };
}

/** Writes an issuer's Ready condition. */
export async function reconcileIssuer(
  step: Step,
  object: KubernetesObject,
  kind: Kind,
): Promise<void> {
  await writeStatus(step, { kind, object }, (await signerOf(step, object)).readiness);
}
