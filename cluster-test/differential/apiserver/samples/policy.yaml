poddisruptionbudget:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec:
    minAvailable: 50%
    selector:
      matchLabels: { app: web }
      matchExpressions: [{ key: tier, operator: Exists }]
    unhealthyPodEvictionPolicy: AlwaysAllow
  status:
    observedGeneration: 1
    disruptedPods: { web-1: &time '2015-03-04T05:06:07Z' }
    disruptionsAllowed: 1
    currentHealthy: 3
    desiredHealthy: 2
    expectedPods: 3
    conditions:
      - {
          type: DisruptionAllowed,
          status: 'True',
          observedGeneration: 1,
          reason: SufficientPods,
          message: m,
          lastTransitionTime: *time,
        }

poddisruptionbudget-unavailable:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec: { maxUnavailable: 1, selector: {} }
