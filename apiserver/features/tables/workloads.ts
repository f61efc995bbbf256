/** The gates of Pods, the kinds that create them, autoscalers and devices. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const WORKLOAD_GATES = {
  ClusterTrustBundleProjection: { '1.32': 'fixedOff' },
  ContainerStopSignals: { '1.33': 'fixedOff' },
  DRAListTypeAttributes: { '1.36': 'fixedOff' },
  DRANodeAllocatableResources: { '1.36': 'fixedOff' },
  GenericWorkload: { '1.35': 'fixedOff' },
  ImageVolumeWithDigest: { '1.35': 'fixedOff' },
  MaxUnavailableStatefulSet: { '1.32': 'fixedOff' },
  PodCertificateRequest: { '1.34': 'fixedOff' },
  SELinuxMount: { '1.32': 'fixedOff' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const WORKLOAD_CHANGES = {} as const satisfies ChangeTable;
