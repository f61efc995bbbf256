apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: greetings.example.com
  annotations:
    cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/greeter
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Greeting, plural: greetings }
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig:
        service: { namespace: {{ .Release.Namespace }}, name: greeter, path: /convert }
  versions:
    # Version 2 renamed `who` to `recipient`.
    {{- range $version, $field := dict "v1" "who" "v2" "recipient" }}
    - name: {{ $version }}
      served: true
      storage: {{ eq $version "v2" }}
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                {{ $field }}: { type: string }
                word: { type: string }
            status:
              type: object
              properties:
                text: { type: string }
                writtenBy: { type: string }
    {{- end }}
