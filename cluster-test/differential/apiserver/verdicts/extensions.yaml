mutatingwebhook:
  - create: { webhooks: [{ name: a.b.c, clientConfig: { url: 'https://127.0.0.1/?a' } }] }
    causes:
      - webhooks[0].clientConfig.url Invalid
      - webhooks[0].sideEffects Required
      - webhooks[0].admissionReviewVersions Required
validatingpolicy:
  - create: { spec: { variables: null } }
    causes:
      - spec.validations[0].expression Invalid
  - create: { spec: { paramKind: null } }
    causes:
      - spec.matchConditions[0].expression Invalid
  - create: { spec: { validations: [{ expression: '1' }, { expression: object.spec.paused }] } }
    causes:
      - spec.validations[0].expression Invalid
      - spec.validations[1].expression Invalid
  - create:
      {
        spec:
          { validations: [{ expression: request.dryRun, messageExpression: "'a' + object.kind" }] },
      }
  - status: { conditions: [{ type: Ready, status: 'True' }] }
    causes:
      - status.conditions[0].reason Required
      - status.conditions[0].lastTransitionTime Required
validatingbinding:
  - create: { spec: { validationActions: [Deny, Warn] } }
    causes:
      - spec.validationActions Invalid
  - create: { spec: { paramRef: { selector: {} } } }
    causes:
      - spec.paramRef.name Forbidden
      - spec.paramRef.selector Forbidden
apiservice:
  - create: { spec: { versionPriority: null, caBundle: YWJj } }
    causes:
      - spec.versionPriority Invalid
      - spec.caBundle Invalid
flowschema:
  - create: { spec: { matchingPrecedence: 1, rules: [{}] } }
    causes:
      - spec.matchingPrecedence Invalid
      - spec.rules[0] Required
      - spec.rules[0].subjects Required
prioritylevel:
  - create: { spec: { type: Exempt } }
    causes:
      - spec.type Invalid
      - spec.limited Forbidden
  - create: { spec: { limited: { limitResponse: { queuing: { handSize: 16 } } } } }
    causes:
      - spec.limited.limitResponse.queuing.handSize Invalid
storageversionmigration:
  - {
      create: { spec: { resource: { resource: Things } } },
      causes: [spec.resource.resource Invalid],
    }
  - { status: { conditions: null }, causes: [status.conditions Invalid] }
devicetaintrule:
  - { create: { spec: { taint: { effect: Other } } }, causes: [spec.taint.effect NotSupported] }
  - { update: { spec: { taint: { effect: NoExecute } } }, result: { metadata: { generation: 2 } } }
