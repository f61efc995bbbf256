a Job inherits its template's labels with the generated ones:
  kind: Job
  metadata: { name: heir }
  has: { metadata.labels.app: a, metadata.labels.job-name: heir, spec.manualSelector: false }

a Job with a generated name inherits only its template's own labels:
  kind: Job
  metadata: { name: '', generateName: heir- }
  has: { metadata.labels: { app: a } }

a Job with a name inherits the generated labels, although it has generateName:
  kind: Job
  metadata: { name: named, generateName: heir- }
  has: { metadata.labels.job-name: named }

a Job without any labels gets the generated ones:
  kind: Job
  metadata: { name: bare }
  spec: { template: { metadata: null } }
  has: { metadata.labels.job-name: bare }

a Job keeps labels of its own:
  kind: Job
  metadata: { labels: { app: a } }
  has: { metadata.labels: { app: a } }

a selector needs manualSelector:
  kind: Job
  spec: { selector: { matchLabels: { app: a } } }
  causes:
    - spec.selector Invalid

malformed policies:
  kind: Job
  spec:
    completionMode: Indexed
    completions: 3
    successPolicy:
      { rules: [{}, { succeededIndexes: '1,0' }, { succeededIndexes: 0-1, succeededCount: 3 }] }
    podFailurePolicy:
      {
        rules:
          [
            {
              action: FailIndex,
              onExitCodes: { containerName: x, operator: In, values: [2, 0, 2] },
            },
          ],
      }
  causes:
    - spec.podFailurePolicy.rules[0].action Invalid
    - spec.podFailurePolicy.rules[0].onExitCodes.containerName Invalid
    - spec.podFailurePolicy.rules[0].onExitCodes.values Invalid
    - spec.podFailurePolicy.rules[0].onExitCodes.values[1] Invalid
    - spec.podFailurePolicy.rules[0].onExitCodes.values[2] Duplicate
    - spec.successPolicy.rules[0] Required
    - spec.successPolicy.rules[1].succeededIndexes Invalid
    - spec.successPolicy.rules[2].succeededCount Invalid

a large indexed Job has lower limits:
  kind: Job
  spec:
    { completionMode: Indexed, completions: 100001, parallelism: 10001, backoffLimitPerIndex: 1 }
  causes:
    - spec.maxFailedIndexes Required
    - spec.parallelism Invalid

a suspended Job may change its resources and placement:
  since: 1.36
  kind: Job
  spec: { suspend: true }
  patches:
    [
      &move {
        spec:
          {
            template:
              {
                spec:
                  {
                    nodeSelector: { a: b },
                    containers: [{ name: c, resources: { limits: { cpu: 1 } } }],
                  },
              },
          },
      },
    ]

a suspended Job with active pods may not:
  kind: Job
  spec: { suspend: true }
  patches: [{ status: { active: 1, startTime: &time '2020-01-01T00:00:00Z' } }, *move]
  causes:
    - spec.template Invalid

Complete alone:
  kind: Job
  patches: [{ status: { conditions: [{ type: Complete, status: 'True' }] } }]
  causes:
    - status.completionTime Required
    - status.conditions Invalid
    - status.startTime Required

a Job completes:
  kind: Job
  patches:
    [
      &done {
        status:
          {
            startTime: *time,
            completionTime: *time,
            succeeded: 1,
            conditions:
              [{ type: SuccessCriteriaMet, status: 'True' }, { type: Complete, status: 'True' }],
          },
      },
    ]

a complete Job stays complete:
  kind: Job
  patches: [*done, { status: { succeeded: 0, conditions: null, completionTime: null } }]
  causes:
    - status.conditions Invalid
    - status.succeeded Invalid

a finished Job has no pods:
  kind: Job
  patches:
    [
      *done,
      {
        status:
          { active: 1, ready: 2, terminating: 1, uncountedTerminatedPods: { failed: [a, a] } },
      },
    ]
  causes:
    - status.active Invalid
    - status.ready Invalid
    - status.terminating Invalid
    - status.uncountedTerminatedPods Invalid
    - status.uncountedTerminatedPods.failed[1] Duplicate

failed and completed indexes do not overlap:
  kind: Job
  spec: { completionMode: Indexed, completions: 9, backoffLimitPerIndex: 1 }
  patches: [{ status: { completedIndexes: '0,4-6', failedIndexes: '1-2,6' } }]
  causes:
    - status.failedIndexes Invalid

a time zone by its alias:
  kind: CronJob
  spec: { timeZone: Asia/Kolkata, schedule: '@every 1h30m' }

an unknown time zone:
  kind: CronJob
  spec: { timeZone: Mars/Olympus, schedule: TZ=UTC 0 0 * * * }
  causes:
    - spec.schedule Invalid
    - spec.timeZone Invalid

an abbreviation is no time zone:
  kind: CronJob
  spec: { timeZone: PST }
  causes:
    - spec.timeZone Invalid
