/** The audit policy of both servers, and a reader of the log that it makes them write. */
import { closeSync, openSync, readSync, watch, type FSWatcher } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { Condition } from '../../../../base/async/condition';
import { RealClock } from '../../../../base/node';

const RULES = [
  { users: ['metadata'], level: 'Metadata' },
  { users: ['request'], level: 'Request', omitStages: ['RequestReceived'] },
  { users: ['response', 'alice'], level: 'RequestResponse' },
  { users: ['unmanaged'], level: 'RequestResponse', omitManagedFields: true },
];

/** Administrators whose requests are audited, each in another way. */
export const AUDITED_USERS: readonly string[] = RULES.map(({ users: [first = ''] }) => first);

/** The content of the policy file. */
export const AUDIT_POLICY = JSON.stringify({
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  // The last rule is for failed authentications, which have no user.
  rules: [
    ...RULES,
    { level: 'None', userGroups: ['system:authenticated', 'system:masters'] },
    { level: 'Metadata' },
  ],
});

const TIMEOUT = { clock: new RealClock(), ms: 20_000 };

/** Follows a log file, and keeps each line until it is taken. */
export class AuditLog {
  readonly #descriptor: number;
  readonly #watcher: FSWatcher;
  readonly #buffer = Buffer.alloc(1 << 20);
  readonly #decoder = new StringDecoder();
  readonly #changed = new Condition();
  readonly #linesById = new Map<string, string[]>();
  #rest = '';

  constructor(file: string) {
    this.#descriptor = openSync(file, 'r');
    this.#watcher = watch(file, () => this.#read());
  }

  /** The events of a request, as a JSON list. It lacks the last if that is not written in time. */
  async take(auditId: string): Promise<string> {
    const lines = (): readonly string[] => this.#linesById.get(auditId) ?? [];
    const isComplete = (): boolean => /"stage":"(Response\w+|Panic)"/.test(lines().join());
    await this.#changed.until(isComplete, undefined, TIMEOUT);
    const list = `[${lines().join()}]`;
    this.#linesById.delete(auditId);
    return list;
  }

  close(): void {
    this.#watcher.close();
    closeSync(this.#descriptor);
  }

  #read(): void {
    const next = (): number => readSync(this.#descriptor, this.#buffer);
    for (let length = next(); length > 0; length = next()) {
      const lines = (this.#rest + this.#decoder.write(this.#buffer.subarray(0, length))).split(
        '\n',
      );
      this.#rest = lines.pop() ?? '';
      for (const line of lines) {
        const [, id = ''] = /"auditID":"([^"]*)"/.exec(line) ?? [];
        this.#linesById.set(id, [...(this.#linesById.get(id) ?? []), line]);
      }
    }
    this.#changed.notify();
  }
}
