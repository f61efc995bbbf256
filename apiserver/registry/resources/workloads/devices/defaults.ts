/** Defaults of resource.k8s.io (k8s: apis/resource/v1/defaults.go). */
import {
  absent,
  all,
  each,
  emptyText,
  inside,
  nonzero,
  when,
  type Fill,
} from '../../defaults/fill';

const tolerations = each('tolerations', emptyText({ operator: 'Equal' }));

const request = all(
  emptyText({ allocationMode: 'ExactCount' }),
  when(({ allocationMode }) => allocationMode === 'ExactCount', nonzero({ count: 1 })),
  tolerations,
);

const spec = inside(
  'spec',
  inside('devices', each('requests', inside('exactly', request), each('firstAvailable', request))),
);

/** Defaults a ResourceClaim's requests, and the tolerations in its allocation. */
export const resourceClaimDefaults = all(
  spec,
  inside('status', inside('allocation', inside('devices', each('results', tolerations)))),
);

/** Defaults the claim spec in a ResourceClaimTemplate. */
export const claimTemplateDefaults = inside('spec', spec);

/** Dates the taints in a ResourceSlice's spec that have no time. */
export function taintsAddedAt(timeAdded: string): Fill {
  return each('devices', each('taints', absent({ timeAdded })));
}
