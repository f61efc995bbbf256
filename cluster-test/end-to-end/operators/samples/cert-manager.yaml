apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: { name: letsencrypt }
spec:
  acme:
    server: https://acme-v02.api.letsencrypt.org/directory
    email: admin@example.com
    privateKeySecretRef: { name: account-key }
    solvers:
      - http01: { ingress: { class: nginx } }
      - dns01: { route53: { region: eu-central-1, hostedZoneID: Z1 } }
        selector: { dnsZones: [example.com] }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: self-signed }
spec: { selfSigned: {} }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: web }
spec:
  secretName: web-tls
  duration: 2160h
  renewBefore: 360h
  commonName: example.com
  dnsNames: [example.com, www.example.com]
  ipAddresses: [10.0.0.1]
  usages: [server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: letsencrypt, kind: ClusterIssuer }
---
apiVersion: cert-manager.io/v1
kind: CertificateRequest
metadata: { name: web-1 }
spec:
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0=
  usages: [digital signature]
  issuerRef: { name: letsencrypt, kind: ClusterIssuer, group: cert-manager.io }
---
apiVersion: acme.cert-manager.io/v1
kind: Order
metadata: { name: web-1-1 }
spec: { request: LS0tLS0=, dnsNames: [example.com], issuerRef: { name: letsencrypt } }
---
apiVersion: acme.cert-manager.io/v1
kind: Challenge
metadata: { name: web-1-1-1 }
spec:
  authorizationURL: https://acme.example.com/authz/1
  url: https://acme.example.com/challenge/1
  dnsName: example.com
  key: a.b
  token: a
  type: HTTP-01
  issuerRef: { name: letsencrypt }
  solver: { http01: { ingress: { class: nginx } } }
---
apiVersion: awspca.cert-manager.io/v1beta1
kind: AWSPCAIssuer
metadata: { name: private }
spec: { arn: 'arn:aws:acm-pca:eu-central-1:1:certificate-authority/a', region: eu-central-1 }
---
apiVersion: awspca.cert-manager.io/v1beta1
kind: AWSPCAClusterIssuer
metadata: { name: private }
spec: { region: eu-central-1, secretRef: { name: credentials, namespace: default } }
---
apiVersion: policy.cert-manager.io/v1alpha1
kind: CertificateRequestPolicy
metadata: { name: internal }
spec:
  allowed: { dnsNames: { values: ['*.example.com'] } }
  constraints: { maxDuration: 2160h }
  selector: { issuerRef: { name: private } }
---
apiVersion: trust.cert-manager.io/v1alpha1
kind: Bundle
metadata: { name: roots }
spec:
  sources: [{ useDefaultCAs: true }, { secret: { name: ca, key: tls.crt } }]
  target: { configMap: { key: roots.pem } }
