clustertrustbundle:
  - create: {}
  - { create: { metadata: { name: plain } }, causes: [metadata.name Invalid] }
  - create: { metadata: { name: plain }, spec: { signerName: null } }
  - { create: { spec: { trustBundle: text } }, causes: [spec.trustBundle Invalid] }
podcertificaterequest:
  - {
      create: { spec: { maxExpirationSeconds: null } },
      result: { spec: { maxExpirationSeconds: 86400 } },
    }
  - {
      create: { spec: { signerName: kubernetes.io/s, maxExpirationSeconds: 86401 } },
      causes: [spec.maxExpirationSeconds Invalid],
    }
  - { create: { spec: { stubPKCS10Request: MAA= } }, causes: [spec.stubPKCS10Request Invalid] }
  - create:
      spec:
        stubPKCS10Request: MIGLMD8CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhANo7n5lDXerfufIJsfnzpLtDmebQ7jr794EDoA3oNDHRoAAwBQYDK2VwA0EAFQL9vhygazvaW9Cj+3DbJV9pAVxKYXPvl6rzswPD4IS2AWeFxTYXJz4II/A3mIQNFE1fAAAAAAAAeleCmCh6Aw==
    causes: [spec.stubPKCS10Request Invalid]
  - { update: { spec: { podName: q } }, causes: [spec Invalid] }
  - { status: { conditions: null }, causes: [status Invalid] }
podtemplate-certificates:
  - create:
      {
        template:
          {
            spec:
              {
                volumes:
                  [{ name: v, projected: { sources: [{ clusterTrustBundle: { path: a } }] } }],
              },
          },
      }
    causes: ['template.spec.volumes[0].projected.sources[0].clusterTrustBundle Required']
    before: { '1.37': {} }
