/** The ways in which keelson may differ on a generated request. */
import type { AllowedDifference } from '../compare';

const PREFERS_JSON = 'keelson sends JSON in place of protobuf to a client that accepts both';
const TWO_FAULTS = 'both reject a request with two faults, and name another one of them';

const inCode = { caseName: /^wire-/, aspects: ['code'] } as const;

/** Part of the list in `../allowed-differences.ts`. */
export const ALLOWED_ON_THE_WIRE: readonly AllowedDifference[] = [
  {
    reason: 'not compared: a watch with initial events needs etcd 3.4.31, 3.5.13 or later',
    caseName: /^wire-/,
    aspects: ['body'],
    reference: /RequestWatchProgress is disabled/,
  },
  {
    ...inCode,
    reason: 'keelson rejects an empty orphanDependents, for which kube-apiserver orphans',
    keelson: /^orphanDependents is empty/,
  },
  {
    reason: PREFERS_JSON,
    caseName: /^wire-.*accept: [^\]]*(json|\*)/,
    aspects: ['encoding'],
    keelson: /^application\/json/,
    reference: /protobuf/,
  },
  {
    reason: PREFERS_JSON,
    caseName: /^wire-.*accept: (?=[^\]]*protobuf)[^\]]*(json|\*)/,
    aspects: ['body'],
    keelson: /^(null|\[\])$/,
    reference: /^\(absent\)$/,
  },
  {
    reason: 'the empty object of a bookmark shows zero values there, such as the year 1',
    caseName: /^wire-(deployments|clusterroles).*allowWatchBookmarks/,
    aspects: ['body'],
    at: /object\.spec\.replicas$|cells\[[17]\]$/,
    reference: /^(0|""|"0\/0"|"0001-01-01T00:00:00Z")$/,
  },
  {
    ...inCode,
    reason: 'a malformed resourceVersion or DeleteOptions is a bare 500 there; keelson sends 400',
    at: /^400 for 500/,
    reference: /strconv.ParseUint|^couldn't get version\/kind|not appear to be a protobuf/,
  },
  {
    ...inCode,
    reason: '1.32 reports a malformed resourceVersion of a Scale as a 404; keelson sends 400',
    caseName: /^wire-deployments: GET \S*\/scale\?/,
    at: /^400 for 404/,
    keelson: /^invalid resource version/,
    reference: /^deployments\/scale\.apps /,
  },
  {
    ...inCode,
    reason: 'one custom resource as PartialObjectMetadataList is a 500 there; keelson sends 406',
    at: /^406 for 500/,
    caseName: /^wire-(widgets|gadgets).*PartialObjectMetadataList/,
  },
  {
    ...inCode,
    reason: 'a watch as PartialObjectMetadataList ends at its first event there; keelson sends 406',
    caseName: /^wire-.*watch.*PartialObjectMetadataList/,
    at: /^406 for 200/,
    keelson: /is not a list|^\[\]$/,
  },
  {
    ...inCode,
    reason: 'kube-apiserver panics on a custom resource in protobuf; keelson sends 415',
    caseName: /^wire-(widgets|gadgets).*content-type: application\/vnd/i,
    at: /^415 for (400|422|500)/,
  },
  {
    ...inCode,
    reason:
      'keelson sends 400 for a name or namespace that cannot exist; kube-apiserver looks it up',
    caseName: /^wire-\S+ \w+ [^?]*(%25|\/\.|\/\/)/,
    at: /^400 /,
    keelson: /^invalid resource name|^Namespace parameter|^name must be|^\[\]$/,
  },
  {
    ...inCode,
    reason: 'discovery takes GET and HEAD; there a group takes any method, and a version only GET',
    caseName: /^wire-unstored: (?!GET)\w+ \/apis\/[\w.]+(\/v1)?\/*([? ]|$)/,
    at: /^(405 for (200|406)|(200|406) for 405)/,
  },
  {
    ...inCode,
    reason: 'discovery ignores the Content-Type of a GET',
    caseName: /^wire-unstored: GET .*content-type/,
    at: /^(200|406) for/,
    reference: /^415|representations: $/,
  },
  {
    ...inCode,
    reason: 'kube-apiserver fails to convert some Scales that are applied to a custom resource',
    at: /^(200|406) for 500/,
    reference: /to an invalid group\/version: autoscaling\/v1/,
  },
  {
    reason: 'some empty Tables and lists of partial metadata have null there, and [] in keelson',
    caseName: /^wire-.*as=/,
    aspects: ['body'],
    at: /^\.(rows|items)$/,
    keelson: /^\[\]$/,
    reference: /^null$/,
  },
  {
    reason: 'a path with two leading slashes, which neither serves, is authorized as a plain URL',
    caseName: /^wire-\S+ \w+ \/\/.*alice/,
    aspects: ['code', 'body'],
    at: /^\.details|^403 for 404/,
  },
  { ...inCode, reason: TWO_FAULTS, caseName: /^wire-pods: GET \S*\/log/, at: /^406 for 40[04]/ },
  { ...inCode, reason: TWO_FAULTS, at: /^400 for 404/, keelson: /^error decoding patch/ },
  { ...inCode, reason: TWO_FAULTS, at: /^415 for 422/, reference: /^UpdateOptions/ },
  {
    ...inCode,
    reason: TWO_FAULTS,
    // No clause is plain JSON, which could be served.
    caseName: /^wire-\S+ (GET|HEAD) \S*\?.*accept: (?!([^\]]*, ?)?application\/json[,\]])/,
    at: /^406 for (400|422)/,
  },
  {
    ...inCode,
    reason: TWO_FAULTS,
    caseName: /^wire-\S+ PATCH .*(\]$|accept: )/,
    at: /^415 for 406/,
  },
  {
    reason: TWO_FAULTS,
    caseName: /^wire-(widgets|gadgets): PATCH .*DeleteOptions/,
    aspects: ['body', 'causes'],
    at: /^\.details|Invalid$/,
  },
  {
    ...inCode,
    reason: 'a log as partial metadata is a 500 there; keelson sends the log',
    caseName: /^wire-pods: GET \S*\/log.*PartialObjectMetadata/,
    at: /^204 for 500/,
  },
  {
    reason: '1.32 adds an empty list to the bookmark that ends the initial events',
    caseName: /^wire-/,
    aspects: ['body'],
    at: /initial-events-list-blueprint$/,
  },
  {
    reason: "before 1.34, the partial metadata of a custom resource's bookmark has a null time",
    caseName: /^wire-(widgets|gadgets).*allowWatchBookmarks/,
    aspects: ['body'],
    at: /object\.metadata\.creationTimestamp$/,
    reference: /^null$/,
  },
  {
    reason: 'older versions name the subresource in the 404 of a Scale',
    caseName: /^wire-deployments/,
    aspects: ['body'],
    at: /^\.details\.kind$/,
    reference: /^"deployments\/scale"$/,
  },
];
