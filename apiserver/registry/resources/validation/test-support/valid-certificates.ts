/** Valid ClusterTrustBundles and PodCertificateRequests, by resource. For tests. */
import type { JsonObject } from '../../../../machinery/object';

const trustBundle = `-----BEGIN CERTIFICATE-----
MIIBLjCB4aADAgECAhQlFOdvYNInJW9fUYtXQVvfmlaJYjAFBgMrZXAwDDEKMAgG
A1UEAwwBYTAgFw0yNjEyMjkwMTE3MjRaGA8yMTI2MTIwNTAxMTcyNFowDDEKMAgG
A1UEAwwBYTAqMAUGAytlcAMhANo7n5lDXerfufIJsfnzpLtDmebQ7jr794EDoA3o
NDHRo1MwUTAdBgNVHQ4EFgQUzeCIk1Lq6EsKs4F1iAOb/kF2tFIwHwYDVR0jBBgw
FoAUzeCIk1Lq6EsKs4F1iAOb/kF2tFIwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXAD
QQDrMRobPCiUKieF81zEpaAscFJTm6AgsilRD9knSQXd0dBHsatsU5BE/WKUEuzH
H2lzBEgUSV7YbL5hw0SQ2BYE
-----END CERTIFICATE-----
`;
const stubPKCS10Request =
  'MIGLMD8CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhANo7n5lDXerfufIJsfnzpLtDmebQ7jr794EDoA3oNDHRoA' +
  'AwBQYDK2VwA0EAFQL9vhygazvaW9Cj+3DbJV9pAVxKYXPvl6rzswPD4IS2AWeFxTYXJz4II/A3mIQNFE1f1IV0UFZU' +
  'eleCmCh6Aw==';

const names = { podName: 'p', serviceAccountName: 'a', nodeName: 'n' };
const uids = { podUID: '1', serviceAccountUID: '2', nodeUID: '3' };

/** The examples. */
export const certificates: Readonly<Record<string, readonly JsonObject[]>> = {
  clustertrustbundles: [{ spec: { trustBundle } }],
  podcertificaterequests: [
    { spec: { signerName: 'example.com/s', ...names, ...uids, stubPKCS10Request } },
  ],
};
