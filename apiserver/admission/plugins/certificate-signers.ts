/**
 * Authorizes approving and signing certificate requests (K74). Besides the permission to write the
 * subresource, the user needs one for the signer: `example.com/name` or `example.com/*`. k8s:
 * CertificateApproval and CertificateSigning.
 */
import type { Authorizer, UserInfo } from '../../auth';
import { textAt, valueAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import { forbidden } from '../../machinery/status';
import type { AdmissionPlugin } from '../plugin';
import { isForCollector } from './rbac-escalation';

const GROUP = 'certificates.k8s.io';

/** The plugins that guard `/approval` and `/status`. */
export function certificateSigners(
  authorizer: Authorizer,
): Record<'approval' | 'signing', AdmissionPlugin> {
  const guard = (name: string, subresource: string, verb: string): AdmissionPlugin => ({
    name,
    resources: ['certificatesigningrequests.certificates.k8s.io'],
    async validate({ resource, subresource: written, user, object, oldObject, ...write }) {
      const isRequest = resource.resource === 'certificatesigningrequests';
      if (resource.group !== GROUP || !isRequest || written !== subresource) return;
      if (verb === 'sign' && !isSigned(object, oldObject)) return;
      // Taken from the stored object, because the client controls the new one.
      const signer = textAt(oldObject, 'spec', 'signerName');
      if (await mayUseSigner(authorizer, user, { verb, signer })) return;
      const which = `requests with signerName ${JSON.stringify(signer)}`;
      throw forbidden(resource, write.name, `user not permitted to ${verb} ${which}`);
    },
  });
  return {
    approval: guard('CertificateApproval', 'approval', 'approve'),
    signing: guard('CertificateSigning', 'status', 'sign'),
  };
}

/** The plugin that guards the ClusterTrustBundles of a signer. */
export function trustBundleAttest(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'ClusterTrustBundleAttest',
    resources: ['clustertrustbundles.certificates.k8s.io'],
    async validate({ resource, name, user, object, oldObject }) {
      const signer = textAt(object, 'spec', 'signerName');
      if (signer === '' || (object && oldObject && isForCollector(object, oldObject))) return;
      if (await mayUseSigner(authorizer, user, { verb: 'attest', signer })) return;
      throw forbidden(resource, name, `user not permitted to attest for signerName "${signer}"`);
    },
  };
}

function isSigned(
  object: KubernetesObject | undefined,
  old: KubernetesObject | undefined,
): boolean {
  return ['certificate', 'conditions'].some(
    (field) => !sameJson(valueAt(object, 'status', field), valueAt(old, 'status', field)),
  );
}

/** Whether the user has a verb on the signer, or on all signers of its domain. */
export async function mayUseSigner(
  authorizer: Authorizer,
  user: UserInfo,
  { verb, signer }: { readonly verb: string; readonly signer: string },
): Promise<boolean> {
  const [domain = ''] = signer.split('/');
  for (const name of [signer, `${domain}/*`]) {
    const signers = { group: GROUP, version: '*', resource: 'signers', subresource: '' };
    const target = { kind: 'resource', ...signers, namespace: '', name } as const;
    if ((await authorizer.authorize({ user, verb, target })).isAllowed) return true;
  }
  return false;
}
