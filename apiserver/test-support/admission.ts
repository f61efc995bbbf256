/** Helpers for the tests of admission plugins. */
import type { TestAnswer, TestApi } from './test-api';

/** A Pod with one container. */
export function pod(name: string, container: object = {}, spec: object = {}): object {
  const containers = [{ name: 'c', image: 'i', ...container }];
  return { metadata: { name }, spec: { containers, ...spec } };
}

/** The expected Status of a 403 about an object. */
export function refusal(kind: string, name: string, why: string, group = ''): object {
  const about = group === '' ? kind : `${kind}.${group}`;
  return {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message: `${about} "${name}" is forbidden: ${why}`,
    reason: 'Forbidden',
    details: { name, kind, ...(group === '' ? {} : { group }) },
    code: 403,
  };
}

/** Creates an object, and throws if that fails. */
export async function make(api: TestApi, url: string, body: object): Promise<TestAnswer> {
  const answer = await api.post(url, body);
  if (answer.status !== 201) throw new Error(answer.text);
  // A read at the new resourceVersion waits until the write has reached the cache.
  const { name, resourceVersion } = answer.json.metadata;
  await api.get(`${url}/${name}?resourceVersion=${resourceVersion}`);
  return answer;
}
