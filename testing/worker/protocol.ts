/** The messages between a test and the thread that runs its servers. */
import type { TlsCredentials } from '../client/api-access';
import type { Keelson, Snapshot, WebhookServing } from '../keelson';
import type { UserOptions } from '../options';

/** A server that is ready. */
export interface ServerInfo {
  readonly url: string;
  readonly admin: TlsCredentials;
  readonly webhooks: Omit<WebhookServing, 'certDir'> | undefined;
  readonly imageLevel: Keelson['imageLevel'];
}

/** What the thread does on request. The caller chooses the ids of servers. */
export interface ServerCalls {
  start(id: number, optionsJson: string): Promise<ServerInfo>;
  fork(id: number, parentId: number): Promise<ServerInfo>;
  addUser(id: number, user: UserOptions): Promise<TlsCredentials>;
  loadImage(id: number, source: string): Promise<readonly string[]>;
  snapshot(id: number): Promise<Snapshot>;
  reset(id: number, snapshotId: string | undefined): Promise<unknown>;
  ui(id: number): Promise<string>;
  /** Resolves with warnings for the test. */
  stop(id: number): Promise<readonly string[]>;
}
