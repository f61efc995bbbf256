/**
 * Whether a FlowSchema matches a request (K71). Its rules are read once, because every request is
 * tried against the schemas. Anything malformed in a stored one matches nothing.
 */
import type { UserInfo } from '../../auth';
import { isTrueAt, objectsAt, textAt, textsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import type { NonResourceRequestInfo, RequestInfo, ResourceRequestInfo } from '../request-info';

type Test<Value> = (value: Value) => boolean;

/** Tests who sends a request and what it asks for. */
export type RequestMatcher = (user: UserInfo, info: RequestInfo) => boolean;

/** A request matches if one rule has both a subject and a target that match. */
export function requestMatcher(schema: JsonObject): RequestMatcher {
  const rules = objectsAt(schema, 'spec', 'rules').map((rule) => ({
    subject: anyOf(objectsAt(rule, 'subjects').map(subjectTest)),
    resource: anyOf(objectsAt(rule, 'resourceRules').map(resourceTest)),
    path: anyOf(objectsAt(rule, 'nonResourceRules').map(pathTest)),
  }));
  return (user, info) =>
    rules.some(
      ({ subject, resource, path }) =>
        subject(user) && (info.kind === 'resource' ? resource(info) : path(info)),
    );
}

function anyOf<Value>(tests: readonly Test<Value>[]): Test<Value> {
  return (value) => tests.some((test) => test(value));
}

function oneOf(names: readonly string[]): Test<string> {
  return names.includes('*') ? () => true : (name) => names.includes(name);
}

function subjectTest(subject: JsonObject): Test<UserInfo> {
  switch (textAt(subject, 'kind')) {
    case 'User': {
      const wanted = textAt(subject, 'user', 'name');
      return ({ name }) => wanted === '*' || name === wanted;
    }
    case 'Group': {
      const wanted = textAt(subject, 'group', 'name');
      return ({ groups }) => wanted === '*' || groups.includes(wanted);
    }
    case 'ServiceAccount': {
      const prefix = `system:serviceaccount:${textAt(subject, 'serviceAccount', 'namespace')}:`;
      const account = textAt(subject, 'serviceAccount', 'name');
      const wanted = prefix + account;
      return ({ name }) => (account === '*' ? name.startsWith(prefix) : name === wanted);
    }
    default:
      return () => false;
  }
}

/** The namespace `*` does not cover requests for all namespaces: those have cluster scope. */
function resourceTest(rule: JsonObject): Test<ResourceRequestInfo> {
  const hasVerb = oneOf(textsAt(rule, 'verbs'));
  const hasGroup = oneOf(textsAt(rule, 'apiGroups'));
  const hasResource = oneOf(textsAt(rule, 'resources'));
  const hasNamespace = oneOf(textsAt(rule, 'namespaces'));
  const hasClusterScope = isTrueAt(rule, 'clusterScope');
  return ({ verb, group, resource, subresource, namespace }) =>
    hasVerb(verb) &&
    hasGroup(group) &&
    hasResource(subresource === '' ? resource : `${resource}/${subresource}`) &&
    (namespace === '' ? hasClusterScope : hasNamespace(namespace));
}

/** Unlike in RBAC, a URL covers the paths below it even without a `*`. */
function pathTest(rule: JsonObject): Test<NonResourceRequestInfo> {
  const hasVerb = oneOf(textsAt(rule, 'verbs'));
  const urls = textsAt(rule, 'nonResourceURLs');
  const hasUrl = oneOf(urls);
  const prefixes = urls.map((url) => url.replace(/\/?\*?$/, '/'));
  return ({ verb, path }) =>
    hasVerb(verb) && (hasUrl(path) || prefixes.some((prefix) => path.startsWith(prefix)));
}
