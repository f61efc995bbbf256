/** Builds the admission plugins of a server (K74). */
import type { FeatureGate } from '../features';
import type { Storage } from '../storage';
import type { AdmissionConfig } from './admission-config';
import { dynamicPlugins } from './dynamic/plugins';
import type { AdmissionParts } from './parts';
import type { AdmissionPlugin } from './plugin';
import { selectPlugins, type PluginName, type PluginSelection } from './plugin-names';
import { alwaysPullImages } from './plugins/always-pull-images';
import {
  certificateContent,
  certificateSubjectRestriction,
  type CertificateReader,
} from './plugins/certificate-content';
import { certificateSigners, trustBundleAttest } from './plugins/certificate-signers';
import { ClaimResize } from './plugins/claim-resize';
import {
  DEFAULT_INGRESS_CLASS,
  DEFAULT_STORAGE_CLASS,
  DefaultClass,
} from './plugins/default-class';
import { defaultTolerationSeconds } from './plugins/default-toleration-seconds';
import { denyServiceExternalIps } from './plugins/deny-external-ips';
import { deviceAccess } from './plugins/device-access';
import { eventRateLimit } from './plugins/event-rate-limit';
import { LimitRanger } from './plugins/limit-ranger';
import { NamespaceLifecycle } from './plugins/namespace-lifecycle';
import { nodeDeclaredFeatureValidator } from './plugins/node-features';
import { taintNodesByCondition } from './plugins/node-taint';
import { OwnerPermissions } from './plugins/owner-permissions';
import { podCertificates } from './plugins/pod-certificates';
import { podNodeSelector } from './plugins/pod-node-selector';
import { podResizeValidator } from './plugins/pod-resize';
import { PodSecurity } from './plugins/pod-security';
import { podTopologyLabels } from './plugins/pod-topology-labels';
import { Priority } from './plugins/priority';
import { RbacEscalation } from './plugins/rbac-escalation';
import { ResourceQuota } from './plugins/resource-quota';
import { RuntimeClass } from './plugins/runtime-class';
import { ServiceAccount } from './plugins/service-account';
import { storageObjectInUseProtection } from './plugins/storage-protection';

/** The server's dependencies, plus those that need Node. */
export interface StandardPluginsParts extends AdmissionParts {
  readonly certificates: CertificateReader;
}

/** The plugins that do nothing, or do not exist, without a gate. */
const PLUGIN_GATES: Readonly<Partial<Record<PluginName, FeatureGate>>> = {
  ClusterTrustBundleAttest: 'ClusterTrustBundle',
  NodeDeclaredFeatureValidator: 'NodeDeclaredFeatures',
  PodResizeValidator: 'PodResizeValidator',
  PodTopologyLabels: 'PodTopologyLabelsAdmission',
};

/** Returns Kubernetes' default plugins, changed by `selection`, in Kubernetes' order. */
export function standardPlugins(
  parts: StandardPluginsParts,
  selection: PluginSelection = {},
  config: AdmissionConfig = {},
): readonly AdmissionPlugin[] {
  const plugins = pluginsByName(parts, config);
  return [
    // Kubernetes makes these checks in its registry, so no flag turns them off.
    certificateContent(parts.certificates),
    ...(parts.gates.isEnabled('PodCertificateRequest') ? [podCertificates(parts)] : []),
    new RbacEscalation(parts),
    deviceAccess(parts.storageOf({ group: '', resource: 'namespaces' }), parts),
    ...selectPlugins(selection)
      .filter((name) => !PLUGIN_GATES[name] || parts.gates.isEnabled(PLUGIN_GATES[name]))
      .map((name) => plugins[name]),
  ];
}

function pluginsByName(
  parts: StandardPluginsParts,
  config: AdmissionConfig,
): Record<PluginName, AdmissionPlugin> {
  const { clock, random } = parts;
  const storage = (resource: string, group = ''): Storage => parts.storageOf({ group, resource });
  const namespaces = storage('namespaces');
  const storageClasses = storage('storageclasses', 'storage.k8s.io');
  const ingressClasses = storage('ingressclasses', 'networking.k8s.io');
  const signers = certificateSigners(parts.authorizer);
  return {
    NamespaceLifecycle: new NamespaceLifecycle(namespaces, {
      allowsUpdates: parts.gates.isEnabled('UpdatesWithoutNamespace'),
    }),
    LimitRanger: new LimitRanger(storage('limitranges'), {
      sparesUnchanged: parts.gates.isEnabled('LimitsSpareUnchanged'),
    }),
    ServiceAccount: new ServiceAccount({
      accounts: storage('serviceaccounts'),
      clock,
      random,
      checksEveryUse: parts.gates.isEnabled('EverySecretMountable'),
    }),
    TaintNodesByCondition: taintNodesByCondition,
    AlwaysPullImages: alwaysPullImages,
    PodSecurity: new PodSecurity(
      {
        namespaces,
        pods: storage('pods'),
        gates: parts.gates,
        scheduler: parts.scheduler,
      },
      config.PodSecurity,
    ),
    PodNodeSelector: podNodeSelector(namespaces, config.PodNodeSelector),
    Priority: new Priority(storage('priorityclasses', 'scheduling.k8s.io')),
    DefaultTolerationSeconds: defaultTolerationSeconds,
    EventRateLimit: eventRateLimit(clock, config.EventRateLimit),
    DefaultStorageClass: new DefaultClass(DEFAULT_STORAGE_CLASS, storageClasses),
    StorageObjectInUseProtection: storageObjectInUseProtection,
    OwnerReferencesPermissionEnforcement: new OwnerPermissions(
      parts.authorizer,
      parts.resourceOfKind,
    ),
    PersistentVolumeClaimResize: new ClaimResize(storageClasses),
    RuntimeClass: new RuntimeClass(storage('runtimeclasses', 'node.k8s.io')),
    CertificateApproval: signers.approval,
    CertificateSigning: signers.signing,
    ClusterTrustBundleAttest: trustBundleAttest(parts.authorizer),
    CertificateSubjectRestriction: certificateSubjectRestriction(parts.certificates),
    DefaultIngressClass: new DefaultClass(DEFAULT_INGRESS_CLASS, ingressClasses),
    DenyServiceExternalIPs: denyServiceExternalIps,
    PodTopologyLabels: podTopologyLabels(storage('nodes')),
    NodeDeclaredFeatureValidator: nodeDeclaredFeatureValidator(storage('nodes')),
    PodResizeValidator: podResizeValidator(storage('nodes'), parts.gates),
    ...dynamicPlugins(parts),
    ResourceQuota: new ResourceQuota({
      quotas: storage('resourcequotas'),
      clock,
      admitsStatus: parts.gates.isEnabled('QuotaAdmitsClaimStatus'),
      checksBesidePodLevel: parts.gates.isEnabled('QuotaBesidePodLevel'),
    }),
  };
}
