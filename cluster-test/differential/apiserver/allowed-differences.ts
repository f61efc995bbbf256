/** Every way in which keelson may differ from a kube-apiserver of the version that it serves. */
import { matchesAllowance, type AllowedDifference, type Difference } from './compare';
import { ALLOWED_ON_THE_WIRE } from './wire/allowed-differences';

const ABSENT = /^\(absent\)$/;

const ALLOWED: readonly AllowedDifference[] = [
  {
    reason: 'the default audience is the issuer, and `keelson up` has its own',
    caseName: /token$|^tokenreview/,
    aspects: ['body', 'calls'],
    at: /\.(spec|status)\.audiences\[0\]/,
    keelson: /^"https:\/\/kubernetes\.default\.svc\.cluster\.local"$/,
    reference: /^"https:\/\/kubernetes\.default\.svc"$/,
  },
  {
    reason: "keelson serves an object in a CRD's removed version, if it loses nothing",
    caseName: /^migration: (an object in|the other objects)/,
    aspects: ['code'],
    at: /^200 for (500|429)/,
    reference: /request to convert CR from an invalid group\/version/,
  },
  {
    reason: "keelson warns of what is stored or managed in a CRD's removed version",
    caseName: /^migration: /,
    aspects: ['warnings'],
    at: /\/v1, which (its|the) CRD no longer has/,
    reference: ABSENT,
  },
  {
    reason: 'keelson keeps the managers while a conversion fails, and kube-apiserver drops them',
    caseName: /^conversion failures: stored object$/,
    aspects: ['body'],
    at: /^\.metadata\.managedFields$/,
    reference: ABSENT,
  },
  {
    reason: 'keelson drops only the managers of a removed version, and kube-apiserver drops all',
    caseName: /^migration: a manager in a removed version$/,
    aspects: ['body'],
    at: /^\.metadata\.managedFields/,
    reference: ABSENT,
  },
  {
    reason: "keelson warns of a field that a manager's version lacks",
    caseName: /^new version: /,
    aspects: ['warnings'],
    at: /\/v1, whose schema does not allow/,
    reference: ABSENT,
  },
  {
    reason: "keelson keeps the managers if one's version lacks a field; kube-apiserver drops all",
    caseName: /^new version: an update adds a field$/,
    aspects: ['body'],
    at: /^\.metadata\.managedFields$/,
    reference: ABSENT,
  },
  {
    reason: 'keelson reads an empty list of items as absent, which warns of an overlap before 1.34',
    caseName: /^pod-files: .*projected\.sources\..*items empty$/,
    aspects: ['warnings'],
    at: /overlapping paths/,
    reference: ABSENT,
  },
  {
    reason: 'the condition of an APIService without an address also names the flag that sets one',
    caseName: /^aggregation/,
    aspects: ['body'],
    keelson: /start keelson with --service-address/,
  },
  {
    reason: 'kube-apiserver panics on selectableFields without a usable schema; keelson sends 422',
    caseName: /^crd: .*(schema(\.openAPIV3Schema)?|preserve-unknown-fields) /,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /closed the connection/,
  },
  {
    reason: 'DeleteOptions of another kind are a bare 500 there; keelson sends 400',
    caseName: /^request: delete/,
    aspects: ['code'],
    at: /^400 for 500/,
    reference: /^no kind "\w+" is registered/,
  },
  {
    reason: 'an update that repeats a node port is a bare 500 there; keelson sends 422',
    caseName: /^service/,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /^duplicate nodePort/,
  },
  {
    reason: 'kube-apiserver panics on a success policy without completions, and on a step of zero',
    caseName: /^job-indexed: .*completions|^resourceslice: .*step/,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /closed the connection/,
  },
  {
    reason: 'both reject an unknown schema type; its follow-on errors in defaults and rules differ',
    caseName: /^keywords-crd: .*\.type /,
    aspects: ['causes'],
    at: /\.(default (Type)?Invalid|x-kubernetes-validations InternalError)/,
  },
  {
    reason: 'keelson checks admin access to devices only once the claim is otherwise valid',
    caseName: /^resourceclaim/,
    aspects: ['causes'],
    at: /adminAccess Forbidden/,
    keelson: ABSENT,
  },
  {
    reason: 'kube-apiserver records an owner for the map that an ignored annotation leaves empty',
    caseName: /^horizontalpodautoscaler-v1: \w+, metadata\.annotations/,
    aspects: ['body'],
    at: /fieldsV1\.f:metadata$/,
    reference: /^\{"f:annotations":\{\}\}$/,
  },
  {
    reason:
      'a strategic merge into embedded JSON is a bare 500 there; keelson merges, then rejects',
    caseName: /^controllerrevision: strategic, data/,
    aspects: ['code'],
    at: /^422 for 500 data Invalid/,
  },
  {
    reason:
      'after a strategic merge, kube-apiserver omits map keys in the path of an unknown field',
    caseName: /^resourceslice[\w-]*: strategic, .*(attributes|capacity|counters)\..* bad key/,
    aspects: ['warnings'],
    at: /unknown field/,
  },
  {
    reason: 'a strategic merge of lists with mixed item types is a bare 500 there',
    caseName: /: strategic, /,
    aspects: ['code'],
    at: /^422 for 500/,
    reference: /^list element types are not identical/,
  },
  {
    reason: 'the error for a Service without an address names the flag that gives it one',
    caseName: /^admission matching: service-/,
    aspects: ['body'],
    keelson: /--service-address/,
  },
  {
    reason: 'a patch that changes the kind is a 500 on both; kube-apiserver names its Go types',
    caseName: /^admission verdicts: other-kind/,
    aspects: ['body', 'causes'],
  },
  {
    reason: 'kube-apiserver appends a diff of its Go structures to the same message',
    caseName: /^matched texts: (a Pod|a claim)$/,
    aspects: ['body'],
    at: /^spec Forbidden$/,
    keelson: /(previously negative\)|for bound claims)\n$/,
    reference: /(previously negative\)|for bound claims)\n./,
  },
  {
    reason: 'kube-apiserver prints the rejected value as a Go structure, or in the order of one',
    caseName: /^matched texts: /,
    aspects: ['body'],
    at: /^metadata\.ownerReferences Invalid$/,
    keelson: /\]: Only one reference can have Controller set to true\. Found .* Pod\/a and Pod\/b$/,
  },
  {
    reason: 'before 1.34, kube-apiserver prints a rejected value in the syntax of Go',
    caseName: /^matched texts: /,
    aspects: ['body'],
    reference: /^Invalid value: (\[\]string\{|rbac\.RoleRef\{|0x0:)/,
  },
  {
    reason: 'the size of a write depends on how each server encodes it',
    caseName: /^matched texts: sizes$/,
    aspects: ['body'],
    keelson: /larger than max \(262\d{4} vs\. 2097152\)"$/,
    reference: /larger than max \(262\d{4} vs\. 2097152\)"$/,
  },
];

/** Why a difference is allowed; undefined if it is not. */
export function allowanceFor(caseName: string, difference: Difference): string | undefined {
  return [...ALLOWED, ...ALLOWED_ON_THE_WIRE].find((entry) =>
    matchesAllowance(entry, caseName, difference),
  )?.reason;
}
