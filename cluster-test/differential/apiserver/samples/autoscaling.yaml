horizontalpodautoscaler:
  apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
    minReplicas: 2
    maxReplicas: 2
    metrics:
      - type: ContainerResource
        containerResource:
          { name: memory, container: c, target: { type: AverageValue, averageValue: 1Gi } }
      - type: Resource
        resource: { name: cpu, target: { type: Utilization, averageUtilization: 50 } }
      - type: Pods
        pods:
          {
            metric: { name: qps, selector: { matchLabels: { a: b } } },
            target: { type: AverageValue, averageValue: 1k },
          }
      - type: Object
        object:
          {
            describedObject: &service { apiVersion: v1, kind: Service, name: web },
            metric: { name: hits },
            target: { type: Value, value: '10' },
          }
      - type: External
        external: { metric: { name: queue }, target: { type: Value, value: '30' } }
    behavior:
      scaleUp:
        stabilizationWindowSeconds: 3600
        selectPolicy: Min
        tolerance: 50m
        policies: [{ type: Pods, value: 2, periodSeconds: 1800 }]
      scaleDown: { selectPolicy: Disabled }
  status:
    observedGeneration: 1
    lastScaleTime: &time '2015-03-04T05:06:07Z'
    currentReplicas: 2
    desiredReplicas: 2
    currentMetrics:
      - {
          type: ContainerResource,
          containerResource: { name: memory, container: c, current: { averageValue: 1Mi } },
        }
      - { type: Resource, resource: { name: cpu, current: { averageUtilization: 40 } } }
      - { type: Pods, pods: { metric: { name: qps }, current: { averageValue: '5' } } }
      - {
          type: Object,
          object: { describedObject: *service, metric: { name: hits }, current: { value: '5' } },
        }
      - { type: External, external: { metric: { name: queue }, current: { averageValue: '5' } } }
    conditions:
      [{ type: AbleToScale, status: 'True', reason: r, message: m, lastTransitionTime: *time }]

horizontalpodautoscaler-v1:
  apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  metadata:
    annotations:
      autoscaling.alpha.kubernetes.io/metrics: '[{"type":"Pods","pods":{"metricName":"qps","targetAverageValue":"1k"}}]'
  spec:
    scaleTargetRef: { apiVersion: v1, kind: ReplicationController, name: web }
    minReplicas: 1
    maxReplicas: 5
    targetCPUUtilizationPercentage: 50
  status:
    {
      observedGeneration: 1,
      lastScaleTime: *time,
      currentReplicas: 2,
      desiredReplicas: 2,
      currentCPUUtilizationPercentage: 40,
    }
