/** What the reconciles of issuers, Certificates and injection targets share. */
import type { Client, Kind } from '../../apiserver/controllers';
import { numberAt, objectsAt, textAt } from '../../apiserver/machinery/fields';
import { sameJson } from '../../apiserver/machinery/json';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { formatTime } from '../../apiserver/machinery/time';
import type { CertificateIssuer, KeyPair } from '../../base/ports/certificate-issuer';
import type { Clock } from '../../base/ports/clock';

/** The client, signer and clocks that one reconcile works with. */
export interface Step {
  readonly client: Client;
  readonly pki: CertificateIssuer;
  readonly clock: Clock;
  /** Certificates are verified in real time, whatever the cluster's clock says. */
  readonly realClock: Clock;
  /** Reads an object. Its next change repeats this reconcile. */
  read(kind: Kind, namespace: string, name: string): Promise<KubernetesObject | undefined>;
}

/** The Ready condition without its type and time. */
export interface Readiness {
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** A false condition. */
export function notReady(reason: string, message: string): Readiness {
  return { status: 'False', reason, message };
}

/** The text under one key of a Secret; empty if there is none. */
export function secretText(secret: KubernetesObject | undefined, key: string): string {
  return Buffer.from(textAt(secret, 'data', key), 'base64').toString();
}

/** The certificate and key of a TLS Secret. */
export function keyPairOf(secret: KubernetesObject | undefined): KeyPair {
  return { certificate: secretText(secret, 'tls.crt'), key: secretText(secret, 'tls.key') };
}

/** Writes the Ready condition and these fields, unless the status has them. A revision stays. */
export async function writeStatus(
  { client, clock }: Step,
  { kind, object }: { readonly kind: Kind; readonly object: KubernetesObject },
  readiness: Readiness,
  fields: JsonObject = {},
): Promise<void> {
  const stored = objectsAt(object, 'status', 'conditions').find(({ type }) => type === 'Ready');
  const isTransition = stored?.['status'] !== readiness.status;
  const condition = {
    type: 'Ready',
    ...readiness,
    observedGeneration: object.metadata.generation,
    lastTransitionTime: isTransition ? formatTime(clock.wallMs()) : stored['lastTransitionTime'],
  };
  const revision = numberAt(object, 'status', 'revision');
  const status = {
    ...(revision !== undefined && { revision }),
    ...fields,
    conditions: [condition],
  };
  if (sameJson(object['status'], status)) return;
  const draft = { ...object, status };
  await client.updateStatus(kind, draft);
}
