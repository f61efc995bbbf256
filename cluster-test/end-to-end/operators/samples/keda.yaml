apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: worker }
spec:
  scaleTargetRef: { name: worker, kind: Deployment }
  pollingInterval: 30
  minReplicaCount: 0
  maxReplicaCount: 20
  advanced:
    {
      horizontalPodAutoscalerConfig:
        { behavior: { scaleDown: { stabilizationWindowSeconds: 60 } } },
    }
  triggers:
    - type: rabbitmq
      metadata: { queueName: jobs, mode: QueueLength, value: '20' }
      authenticationRef: { name: queue }
    - { type: cron, metadata: { timezone: Europe/Berlin, start: 0 6 * * *, end: 0 20 * * * } }
---
apiVersion: keda.sh/v1alpha1
kind: ScaledJob
metadata: { name: encoder }
spec:
  jobTargetRef:
    parallelism: 1
    template:
      spec:
        restartPolicy: Never
        containers:
          [{ name: encoder, image: encoder, resources: { limits: { cpu: 2, memory: 1Gi } } }]
  maxReplicaCount: 10
  triggers: [{ type: redis, metadata: { listName: films, listLength: '5' } }]
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata: { name: queue }
spec: { secretTargetRef: [{ parameter: host, name: queue, key: host }] }
---
apiVersion: keda.sh/v1alpha1
kind: ClusterTriggerAuthentication
metadata: { name: queue }
spec: { env: [{ parameter: host, name: HOST, containerName: worker }] }
