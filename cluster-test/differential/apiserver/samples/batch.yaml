job:
  apiVersion: batch/v1
  kind: Job
  x-selectors: [status.successful=1]
  spec:
    parallelism: 1
    completions: 1
    activeDeadlineSeconds: 60
    backoffLimit: 2
    ttlSecondsAfterFinished: 60
    completionMode: NonIndexed
    suspend: false
    podReplacementPolicy: TerminatingOrFailed
    template: &template
      metadata: { labels: { app: batch } }
      spec: { containers: [{ name: c, image: busybox }], restartPolicy: Never }
  status:
    startTime: &time '2015-03-04T05:06:07Z'
    completionTime: '2015-03-04T06:06:07Z'
    active: 0
    ready: 0
    terminating: 0
    succeeded: 1
    failed: 1
    conditions:
      - { type: SuccessCriteriaMet, status: 'True' }
      - {
          type: Complete,
          status: 'True',
          reason: r,
          message: m,
          lastProbeTime: *time,
          lastTransitionTime: *time,
        }

job-indexed:
  apiVersion: batch/v1
  kind: Job
  spec:
    parallelism: 2
    completions: 6
    completionMode: Indexed
    backoffLimitPerIndex: 1
    maxFailedIndexes: 6
    managedBy: example.com/queue
    podReplacementPolicy: Failed
    successPolicy: { rules: [{ succeededIndexes: '0-1,3', succeededCount: 3 }] }
    podFailurePolicy:
      rules:
        - { action: FailIndex, onExitCodes: { containerName: c, operator: In, values: [1, 2] } }
        - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: 'True' }] }
    template: *template
  status:
    startTime: *time
    active: 2
    ready: 2
    completedIndexes: '0,2-3'
    failedIndexes: '1'
    uncountedTerminatedPods: { succeeded: [a], failed: [ax] }

job-suspended:
  apiVersion: batch/v1
  kind: Job
  metadata: { labels: { app: batch } }
  spec:
    suspend: true
    manualSelector: true
    selector: { matchLabels: { app: batch } }
    template:
      metadata: { labels: { app: batch }, annotations: { a: b } }
      spec:
        containers: [{ name: c, image: busybox }]
        restartPolicy: OnFailure
        nodeSelector: { disk: ssd }
        tolerations: [{ operator: Exists }]
  status:
    startTime: *time
    conditions: [{ type: FailureTarget, status: 'True' }, { type: Failed, status: 'True' }]

cronjob:
  apiVersion: batch/v1
  kind: CronJob
  spec:
    schedule: '*/5 0-6 * jan mon'
    timeZone: Europe/Berlin
    startingDeadlineSeconds: 60
    concurrencyPolicy: Forbid
    suspend: true
    successfulJobsHistoryLimit: 2
    failedJobsHistoryLimit: 2
    jobTemplate:
      metadata: { labels: { a: b } }
      spec:
        manualSelector: false
        backoffLimit: 1
        podFailurePolicy:
          {
            rules:
              [{ action: Count, onPodConditions: [{ type: DisruptionTarget, status: 'True' }] }],
          }
        template: *template
  status:
    active: [{ apiVersion: batch/v1, kind: Job, name: a }]
    lastScheduleTime: *time
    lastSuccessfulTime: *time
