/** Priority levels and a busy thread, for the tests of flow control. */
import { STILL_CLOCK } from '../../base/test-support/still-clock';
import type { ApiServerOptions } from '../api-server';
import type { Authorizer } from '../auth';
import type { TestApi, TestBody } from './test-api';

/** The path of the FlowSchemas. */
export const SCHEMAS = '/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas';
/** The path of the priority levels. */
export const LEVELS = '/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations';
const CACHED = '/api/v1/namespaces/default/configmaps?resourceVersion=0';

/** Each authorization takes a millisecond of the scheduler's time. */
export function costly(onAuthorize?: (user: string) => void): Partial<ApiServerOptions> {
  let nowMs = 0;
  const authorize: Authorizer['authorize'] = ({ user }) => {
    onAuthorize?.(user.name);
    nowMs += 1;
    return Promise.resolve({ isAllowed: true, reason: '' });
  };
  return {
    sliceClock: { ...STILL_CLOCK, monotonicMs: () => nowMs },
    authorizer: () => ({ authorize }),
  };
}

/** Gives a user a level of the same name, and waits until the server goes by it. */
export async function confine(api: TestApi, name: string, limited: TestBody): Promise<void> {
  const level = await api.post(LEVELS, { metadata: { name }, spec: { type: 'Limited', limited } });
  await api.post(SCHEMAS, schemaOf(name));
  await api.until(async () => {
    const { headers } = await api.get(CACHED, { 'x-user': name });
    return headers['x-kubernetes-pf-prioritylevel-uid'] === level.json.metadata.uid;
  });
}

/** A FlowSchema that sends a user to the level of the same name. */
export function schemaOf(name: string): TestBody {
  const resourceRules = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'] }];
  const rules = [{ subjects: [{ kind: 'User', user: { name } }], resourceRules }];
  const distinguisherMethod = { type: 'ByNamespace' };
  return {
    metadata: { name },
    spec: { priorityLevelConfiguration: { name }, distinguisherMethod, rules },
  };
}
