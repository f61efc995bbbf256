/** `keelson/testing`: a Kubernetes API inside a test. See docs/test-kit.md. */
export type { ApiAccess, TlsCredentials } from './client/api-access';
export type { FetchInit } from './client/fetch';
export type { Keelson, Snapshot, WebhookServing } from './keelson';
export type { KeelsonOptions, UserOptions, WebhookOptions } from './options';
export { startKeelson } from './start-keelson';
