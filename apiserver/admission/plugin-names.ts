/** The admission plugins of Kubernetes, and which of them a server runs. */

/**
 * In kube-apiserver's order (K74).
 *
 *   default      runs unless it is disabled
 *   optional     runs if it is enabled
 *   inactive     does nothing in Kubernetes either, given the default feature gates
 *   unsupported  keelson lacks it: enabling it is an error, disabling it is not
 */
const PLUGINS = {
  AlwaysAdmit: 'inactive',
  NamespaceAutoProvision: 'unsupported',
  NamespaceLifecycle: 'default',
  NamespaceExists: 'unsupported',
  LimitPodHardAntiAffinityTopology: 'unsupported',
  LimitRanger: 'default',
  ServiceAccount: 'default',
  NodeRestriction: 'unsupported',
  TaintNodesByCondition: 'default',
  AlwaysPullImages: 'optional',
  ImagePolicyWebhook: 'unsupported',
  PodSecurity: 'default',
  PodNodeSelector: 'optional',
  Priority: 'default',
  DefaultTolerationSeconds: 'default',
  PodTolerationRestriction: 'unsupported',
  EventRateLimit: 'optional',
  ExtendedResourceToleration: 'unsupported',
  DefaultStorageClass: 'default',
  StorageObjectInUseProtection: 'default',
  PodGroupProtection: 'inactive',
  OwnerReferencesPermissionEnforcement: 'optional',
  PersistentVolumeClaimResize: 'default',
  RuntimeClass: 'default',
  CertificateApproval: 'default',
  CertificateSigning: 'default',
  ClusterTrustBundleAttest: 'default',
  CertificateSubjectRestriction: 'default',
  DefaultIngressClass: 'default',
  DenyServiceExternalIPs: 'optional',
  PodTopologyLabels: 'default',
  PodGroupWorkloadExists: 'inactive',
  NodeDeclaredFeatureValidator: 'default',
  JobValidation: 'inactive',
  PodResizeValidator: 'default',
  MutatingAdmissionPolicy: 'default',
  MutatingAdmissionWebhook: 'default',
  ValidatingAdmissionPolicy: 'default',
  ValidatingAdmissionWebhook: 'default',
  ResourceQuota: 'default',
  AlwaysDeny: 'unsupported',
} as const;

type KnownName = keyof typeof PLUGINS;

/** A plugin that keelson implements. */
export type PluginName = {
  [Name in KnownName]: (typeof PLUGINS)[Name] extends 'default' | 'optional' ? Name : never;
}[KnownName];

/** Changes to the default set, named as kube-apiserver's flags. The order does not matter. */
export interface PluginSelection {
  readonly enableAdmissionPlugins?: readonly string[] | undefined;
  readonly disableAdmissionPlugins?: readonly string[] | undefined;
}

/** Returns the plugins to run, in order. Throws a `RangeError` if the selection cannot be met. */
export function selectPlugins(selection: PluginSelection): readonly PluginName[] {
  const { enableAdmissionPlugins: enabled = [], disableAdmissionPlugins: disabled = [] } =
    selection;
  const implemented = Object.keys(PLUGINS).filter(isImplemented);
  for (const name of [...enabled, ...disabled]) {
    const plugin = `Admission plugin ${JSON.stringify(name)}`;
    if (!isKnown(name)) {
      throw new RangeError(`${plugin} is unknown. Available: ${implemented.join(', ')}.`);
    }
    if (!enabled.includes(name)) continue;
    if (disabled.includes(name)) throw new RangeError(`${plugin} is both enabled and disabled.`);
    if (PLUGINS[name] === 'unsupported') {
      const remedy =
        name === 'NodeRestriction' ? ' It confines only real kubelets, so leave it out.' : '';
      throw new RangeError(`${plugin} cannot be enabled: keelson does not implement it.${remedy}`);
    }
  }
  return implemented.filter((name) =>
    PLUGINS[name] === 'default' ? !disabled.includes(name) : enabled.includes(name),
  );
}

function isKnown(name: string): name is KnownName {
  return Object.hasOwn(PLUGINS, name);
}

function isImplemented(name: string): name is PluginName {
  return isKnown(name) && (PLUGINS[name] === 'default' || PLUGINS[name] === 'optional');
}
