# Stored webhooks and policies match only a group that does not exist, so nothing is ever called.
validatingwebhook:
  apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  webhooks:
    - name: check.example.com
      admissionReviewVersions: [v1]
      sideEffects: None
      failurePolicy: Ignore
      matchPolicy: Exact
      timeoutSeconds: 5
      clientConfig: { service: { namespace: $NS, name: absent, path: /check, port: 8443 } }
      namespaceSelector: { matchLabels: { a: b } }
      objectSelector: { matchExpressions: [{ key: a, operator: Exists }] }
      matchConditions: [{ name: named, expression: object.metadata.name != 'a' }]
      rules:
        - &rule
          operations: [CREATE, UPDATE]
          apiGroups: [unserved.example.com]
          apiVersions: [v1]
          resources: [things/*, others]
          scope: Namespaced
mutatingwebhook:
  apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  webhooks:
    - name: change.example.com
      admissionReviewVersions: [v1beta1, v2]
      sideEffects: NoneOnDryRun
      reinvocationPolicy: IfNeeded
      # Without rules it matches nothing, and its caBundle is unusable.
      clientConfig: { url: 'https://127.0.0.1/change', caBundle: YWJj }
validatingpolicy:
  apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec:
    failurePolicy: Ignore
    paramKind: { apiVersion: v1, kind: ConfigMap }
    matchConstraints: { matchPolicy: Exact, resourceRules: [*rule] }
    matchConditions: [{ name: configured, expression: params != null }]
    variables: [{ name: size, expression: object.spec.size }]
    validations:
      - {
          expression: variables.size < 5,
          message: too big,
          messageExpression: "'big'",
          reason: Forbidden,
        }
    auditAnnotations: [{ key: size, valueExpression: string(object.spec.size) }]
  status:
    observedGeneration: 1
    typeChecking: { expressionWarnings: [{ fieldRef: 'spec.validations[0]', warning: odd }] }
    conditions:
      - {
          type: Ready,
          status: 'True',
          reason: Done,
          message: done,
          lastTransitionTime: '2015-01-01T00:00:00Z',
        }
validatingbinding:
  apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  spec:
    policyName: absent
    validationActions: [Warn, Audit]
    paramRef: { name: a, namespace: b, parameterNotFoundAction: Deny }
    matchResources: { excludeResourceRules: [{ <<: *rule, resourceNames: [a] }] }
mutatingpolicy:
  apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicy
  spec:
    reinvocationPolicy: IfNeeded
    paramKind: { apiVersion: v1, kind: ConfigMap }
    matchConstraints: { resourceRules: [*rule] }
    matchConditions: [{ name: may, expression: authorizer.requestResource.check('get').allowed() }]
    variables: [{ name: size, expression: params.data.size }]
    mutations:
      - patchType: ApplyConfiguration
        applyConfiguration: { expression: 'Object{spec: Object.spec{size: variables.size}}' }
      - patchType: JSONPatch
        jsonPatch: { expression: "[JSONPatch{op: 'remove', path: '/spec/old'}]" }
mutatingbinding:
  apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicyBinding
  spec:
    policyName: absent
    paramRef: { name: a, namespace: b, parameterNotFoundAction: Deny }
    matchResources: { resourceRules: [*rule] }
apiservice:
  apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: { name: v1.$NS.example.com }
  spec: { group: $NS.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10 }
apiservice-remote:
  apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  x-dry-run: true
  metadata: { name: v1.$NS.example.com }
  spec:
    group: $NS.example.com
    version: v1
    groupPriorityMinimum: 100
    versionPriority: 10
    service: { namespace: $NS, name: absent, port: 8443 }
    caBundle: YWJj
    insecureSkipTLSVerify: false
flowschema:
  apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  spec:
    matchingPrecedence: 500
    priorityLevelConfiguration: { name: catch-all }
    distinguisherMethod: { type: ByUser }
    rules:
      - subjects:
          - { kind: User, user: { name: jane } }
          - { kind: Group, group: { name: staff } }
          - { kind: ServiceAccount, serviceAccount: { namespace: a, name: b } }
        resourceRules:
          [{ verbs: [get, list], apiGroups: ['*'], resources: [pods], namespaces: [a] }]
        nonResourceRules: [{ verbs: ['*'], nonResourceURLs: [/healthz/*] }]
  status: { conditions: [{ type: Dangling, status: 'False' }] }
prioritylevel:
  apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  spec:
    type: Limited
    limited:
      nominalConcurrencyShares: 5
      lendablePercent: 10
      borrowingLimitPercent: 20
      limitResponse: { type: Queue, queuing: { queues: 16, handSize: 4, queueLengthLimit: 10 } }
  status: { conditions: [{ type: Custom, status: 'True' }] }
storageversionmigration:
  apiVersion: storagemigration.k8s.io/v1
  kind: StorageVersionMigration
  spec: { resource: { group: example.com, resource: things } }
  status:
    resourceVersion: '7'
    conditions:
      [
        {
          type: Succeeded,
          status: 'True',
          reason: R,
          message: m,
          lastTransitionTime: '2020-01-01T00:00:00Z',
        },
      ]
