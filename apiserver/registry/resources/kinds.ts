/** The rules of each built-in kind, except for those of `workloads/`. */
import type { GroupResource } from '../../machinery/object';
import { certificateRequestRules } from './access/certificate-requests';
import {
  clusterRoleBindingRules,
  clusterRoleRules,
  roleBindingRules,
  roleRules,
} from './access/rbac';
import { serviceAccountRules } from './access/service-accounts';
import { configMapRules, secretRules } from './core/config-data';
import { coreEventRules, eventRules } from './core/events';
import { leaseRules } from './core/leases';
import { limitRangeRules } from './core/limit-ranges';
import { namespaceRules } from './core/namespaces';
import { nodeRules } from './core/nodes';
import { priorityClassRules, runtimeClassRules } from './core/pod-classes';
import { resourceQuotaRules } from './core/resource-quotas';
import { mutatingBindingRules, validatingBindingRules } from './extensions/admission-bindings';
import { mutatingPolicyRules, validatingPolicyRules } from './extensions/admission-policies';
import { apiServiceRules } from './extensions/api-services';
import { crdRules } from './extensions/crds';
import { flowSchemaRules } from './extensions/flow-schemas';
import { priorityLevelRules } from './extensions/priority-levels';
import { mutatingWebhookRules, validatingWebhookRules } from './extensions/webhooks';
import type { KindRules } from './kind-rules';
import { endpointSliceRules, endpointsRules } from './networking/endpoints';
import { ingressClassRules, ingressRules } from './networking/ingresses';
import { ipAddressRules, serviceCidrRules } from './networking/ip-allocation';
import { networkPolicyRules } from './networking/network-policies';
import { serviceRules } from './networking/service/rules';
import { attributesClassRules, storageClassRules } from './storage/classes';
import { csiDriverRules, csiNodeRules, storageCapacityRules } from './storage/csi';
import { persistentVolumeRules } from './storage/persistent-volumes';
import { volumeAttachmentRules } from './storage/volume-attachments';
import { volumeClaimRules } from './storage/volume-claims';

const RULES: Readonly<Record<string, KindRules>> = {
  apiservices: apiServiceRules,
  certificatesigningrequests: certificateRequestRules,
  clusterrolebindings: clusterRoleBindingRules,
  clusterroles: clusterRoleRules,
  configmaps: configMapRules,
  csidrivers: csiDriverRules,
  csinodes: csiNodeRules,
  csistoragecapacities: storageCapacityRules,
  customresourcedefinitions: crdRules,
  endpoints: endpointsRules,
  endpointslices: endpointSliceRules,
  events: coreEventRules,
  flowschemas: flowSchemaRules,
  ingressclasses: ingressClassRules,
  ingresses: ingressRules,
  ipaddresses: ipAddressRules,
  leases: leaseRules,
  limitranges: limitRangeRules,
  mutatingadmissionpolicies: mutatingPolicyRules,
  mutatingadmissionpolicybindings: mutatingBindingRules,
  mutatingwebhookconfigurations: mutatingWebhookRules,
  namespaces: namespaceRules,
  networkpolicies: networkPolicyRules,
  nodes: nodeRules,
  persistentvolumeclaims: volumeClaimRules,
  persistentvolumes: persistentVolumeRules,
  priorityclasses: priorityClassRules,
  prioritylevelconfigurations: priorityLevelRules,
  resourcequotas: resourceQuotaRules,
  rolebindings: roleBindingRules,
  roles: roleRules,
  runtimeclasses: runtimeClassRules,
  secrets: secretRules,
  serviceaccounts: serviceAccountRules,
  servicecidrs: serviceCidrRules,
  services: serviceRules,
  storageclasses: storageClassRules,
  validatingadmissionpolicies: validatingPolicyRules,
  validatingadmissionpolicybindings: validatingBindingRules,
  validatingwebhookconfigurations: validatingWebhookRules,
  volumeattachments: volumeAttachmentRules,
  volumeattributesclasses: attributesClassRules,
};

/** Empty for a resource without rules of its own. */
export function rulesOf({ group, resource }: GroupResource): KindRules {
  if (group === 'events.k8s.io') return eventRules;
  return RULES[resource] ?? {};
}
