/** The plugins of a server in Kubernetes' order (K74); webhooks will come last. */
import type { Clock } from '../../base/ports/clock';
import type { Authorizer } from '../auth';
import type { GroupResource } from '../machinery/object';
import type { Storage } from '../storage';
import type { AdmissionPlugin } from './plugin';
import { AdmissionPolicies, type ParameterReader } from './plugins/admission-policies';
import { certificateContent, type CertificateReader } from './plugins/certificate-content';
import { certificateSigners } from './plugins/certificate-signers';
import { ClaimResize } from './plugins/claim-resize';
import {
  DEFAULT_INGRESS_CLASS,
  DEFAULT_STORAGE_CLASS,
  DefaultClass,
} from './plugins/default-class';
import { defaultTolerationSeconds } from './plugins/default-toleration-seconds';
import { LimitRanger } from './plugins/limit-ranger';
import { NamespaceLifecycle } from './plugins/namespace-lifecycle';
import { PodSecurity } from './plugins/pod-security';
import { Priority } from './plugins/priority';
import { RbacEscalation } from './plugins/rbac-escalation';
import { ResourceQuota } from './plugins/resource-quota';
import { RuntimeClass } from './plugins/runtime-class';
import { ServiceAccount } from './plugins/service-account';

/** What the plugins use of the server they are part of. */
export interface AdmissionParts {
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly authorizer: Authorizer;
  readonly clock: Clock;
  readonly readParameters: ParameterReader;
}

/** What they need of outside beside. */
export interface StandardPluginsParts extends AdmissionParts {
  readonly certificates: CertificateReader;
}

/** All plugins that are on by default. */
export function standardPlugins(parts: StandardPluginsParts): readonly AdmissionPlugin[] {
  const { storageOf, clock } = parts;
  const core = (resource: string): Storage => storageOf({ group: '', resource });
  const [namespaces, pods] = [core('namespaces'), core('pods')];
  const storageClasses = storageOf({ group: 'storage.k8s.io', resource: 'storageclasses' });
  const ingressClasses = storageOf({ group: 'networking.k8s.io', resource: 'ingressclasses' });
  const policies = (kind: string): Storage =>
    storageOf({ group: 'admissionregistration.k8s.io', resource: `validatingadmission${kind}` });
  return [
    new NamespaceLifecycle(namespaces),
    new LimitRanger(core('limitranges')),
    new ServiceAccount({ accounts: core('serviceaccounts'), clock }),
    new PodSecurity({ namespaces, pods }),
    new Priority(storageOf({ group: 'scheduling.k8s.io', resource: 'priorityclasses' })),
    defaultTolerationSeconds,
    new DefaultClass(DEFAULT_STORAGE_CLASS, storageClasses),
    new ClaimResize(storageClasses),
    new RuntimeClass(storageOf({ group: 'node.k8s.io', resource: 'runtimeclasses' })),
    ...certificateSigners(parts.authorizer),
    certificateContent(parts.certificates),
    new DefaultClass(DEFAULT_INGRESS_CLASS, ingressClasses),
    new RbacEscalation(parts),
    new AdmissionPolicies({
      ...{ policies: policies('policies'), bindings: policies('policybindings'), namespaces },
      readParameters: parts.readParameters,
    }),
    new ResourceQuota({ quotas: core('resourcequotas'), clock }),
  ];
}
