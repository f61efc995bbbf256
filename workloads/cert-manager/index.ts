/**
 * A stand-in for cert-manager: self-signed and CA issuers, Certificates and CA injection. A key is
 * the URL path of an object. Nothing is cached: a reconcile records the paths that it reads, and a
 * change of one of them queues it again.
 */
import {
  collectionPath,
  NAMESPACES,
  objectPath,
  type Client,
  type Controller,
  type ControllerContext,
  type Kind,
} from '../../apiserver/controllers';
import { dnsSubdomainProblems } from '../../apiserver/machinery/name-validation';
import {
  groupResourceName,
  type GroupVersionResource,
  type KubernetesObject,
} from '../../apiserver/machinery/object';
import { isApiError } from '../../apiserver/machinery/status';
import type { CertificateIssuer } from '../../base/ports/certificate-issuer';
import { reconcileCertificate } from './certificates';
import {
  CERTIFICATES,
  CLUSTER_ISSUERS,
  CLUSTER_NAMESPACE,
  DEFINITIONS,
  ISSUERS,
} from './definitions';
import { CRDS, injectCa, INJECTED_KINDS, wantsCa } from './injection';
import { reconcileIssuer } from './issuers';
import type { Step } from './step';

const OWN_KINDS = [CERTIFICATES, ISSUERS, CLUSTER_ISSUERS];
const KINDS = new Map([...OWN_KINDS, ...INJECTED_KINDS].map((k) => [groupResourceName(k), k]));
const LEASES = 'leases.coordination.k8s.io';
/** The real cert-manager holds this Lease while it runs. */
const REAL_LEASE = 'cert-manager-controller';
const INSTALL = 'install';

export function certManager(context: ControllerContext, pki: CertificateIssuer): Controller {
  const { client, queue, logger } = context;
  /** The objects to reconcile, by path, each with the paths that its last reconcile read. */
  const subjects = new Map<string, { readonly kind: Kind; readonly sources: Set<string> }>();
  const realLeases = new Set<string>();
  const queueAll = (): void => subjects.forEach((_, path) => queue.add(path));
  const note = (
    resource: GroupVersionResource,
    object: KubernetesObject,
    isGone: boolean,
  ): void => {
    const path = objectPath(resource, object.metadata);
    const kind = KINDS.get(groupResourceName(resource));
    if (kind !== undefined && (OWN_KINDS.includes(kind) || wantsCa(object))) {
      if (isGone) subjects.delete(path);
      else if (!subjects.has(path)) subjects.set(path, { kind, sources: new Set() });
      queue.add(path);
    } else if (groupResourceName(resource) === LEASES && object.metadata.name === REAL_LEASE) {
      if (realLeases.size === 0) logger.warn('cert-manager is running, so its stand-in pauses');
      realLeases[isGone ? 'delete' : 'add'](path);
      if (isGone) queueAll();
    }
    for (const [key, { sources }] of subjects) if (sources.has(path)) queue.add(key);
  };
  queue.add(INSTALL);
  return {
    observes: {
      concerns: (resource) =>
        [...KINDS.keys(), 'secrets', LEASES].includes(groupResourceName(resource)),
      changed: (resource, object) => note(resource, object, false),
      deleted: (resource, object) => note(resource, object, true),
      // Deletions may have been missed while no watch was running.
      listed: queueAll,
    },
    async reconcile(path) {
      if (path === INSTALL) return install(client);
      const subject = subjects.get(path);
      if (subject === undefined || realLeases.size > 0) return;
      const { kind, sources } = subject;
      sources.clear();
      const object = await client.find(path);
      if (object === undefined || object.metadata.deletionTimestamp !== undefined) return;
      const read: Step['read'] = async (source, namespace, name) => {
        const names = namespace === '' ? [name] : [namespace, name];
        if (names.flatMap(dnsSubdomainProblems).length > 0) return undefined;
        const sourcePath = objectPath(source, { namespace, name });
        sources.add(sourcePath);
        return client.find(sourcePath);
      };
      const step = { ...context, pki, read };
      if (kind === CERTIFICATES) await reconcileCertificate(step, object);
      else if (OWN_KINDS.includes(kind)) await reconcileIssuer(step, object, kind);
      else await injectCa(step, object, kind);
    },
  };
}

/** Existing CRDs stay as they are, since they may be the real ones. */
async function install(client: Client): Promise<void> {
  const namespace = { metadata: { name: CLUSTER_NAMESPACE } };
  const objects = [[NAMESPACES, namespace] as const, ...DEFINITIONS.map((d) => [CRDS, d] as const)];
  for (const [kind, body] of objects) {
    await client
      .send({ method: 'POST', path: collectionPath(kind), body })
      .catch((error: unknown) => {
        if (!isApiError(error, 'AlreadyExists')) throw error;
      });
  }
}
