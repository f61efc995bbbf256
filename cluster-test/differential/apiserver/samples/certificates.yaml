clustertrustbundle:
  apiVersion: certificates.k8s.io/v1
  kind: ClusterTrustBundle
  x-selectors: [spec.signerName=example.com/other]
  metadata: { name: 'example.com:s:x-$NS' }
  spec:
    signerName: example.com/s
    trustBundle: |
      -----BEGIN CERTIFICATE-----
      MIIBLjCB4aADAgECAhQlFOdvYNInJW9fUYtXQVvfmlaJYjAFBgMrZXAwDDEKMAgG
      A1UEAwwBYTAgFw0yNjEyMjkwMTE3MjRaGA8yMTI2MTIwNTAxMTcyNFowDDEKMAgG
      A1UEAwwBYTAqMAUGAytlcAMhANo7n5lDXerfufIJsfnzpLtDmebQ7jr794EDoA3o
      NDHRo1MwUTAdBgNVHQ4EFgQUzeCIk1Lq6EsKs4F1iAOb/kF2tFIwHwYDVR0jBBgw
      FoAUzeCIk1Lq6EsKs4F1iAOb/kF2tFIwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXAD
      QQDrMRobPCiUKieF81zEpaAscFJTm6AgsilRD9knSQXd0dBHsatsU5BE/WKUEuzH
      H2lzBEgUSV7YbL5hw0SQ2BYE
      -----END CERTIFICATE-----
podcertificaterequest:
  apiVersion: certificates.k8s.io/v1
  kind: PodCertificateRequest
  x-selectors: [spec.signerName=example.com/s, spec.podName=p, spec.nodeName=other]
  spec:
    signerName: example.com/s
    podName: p
    podUID: u1
    serviceAccountName: a
    serviceAccountUID: u2
    nodeName: node
    nodeUID: u3
    maxExpirationSeconds: 7200
    unverifiedUserAnnotations: { example.com/k: v }
    stubPKCS10Request: MIGLMD8CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhANo7n5lDXerfufIJsfnzpLtDmebQ7jr794EDoA3oNDHRoAAwBQYDK2VwA0EAFQL9vhygazvaW9Cj+3DbJV9pAVxKYXPvl6rzswPD4IS2AWeFxTYXJz4II/A3mIQNFE1f1IV0UFZUeleCmCh6Aw==
  status:
    conditions:
      [
        {
          type: Denied,
          status: 'True',
          reason: R,
          message: m,
          lastTransitionTime: '2020-01-01T00:00:00Z',
        },
      ]
podtemplate-certificates:
  apiVersion: v1
  kind: PodTemplate
  template:
    spec:
      containers: [{ name: c, image: i }]
      volumes:
        - name: v
          projected:
            sources:
              - clusterTrustBundle: { name: 'example.com:s:a', path: a }
              - clusterTrustBundle:
                  { signerName: example.com/s, labelSelector: { matchLabels: { a: b } }, path: b }
              - podCertificate:
                  signerName: example.com/s
                  keyType: ED25519
                  maxExpirationSeconds: 7200
                  keyPath: key
                  certificateChainPath: chain
                  userAnnotations: { example.com/k: v }
