/** The entry point of a member's worker thread. */
import type { LogFields } from '../../../../base/ports/logger';
import { send, serveCalls } from '../../../../base/node/thread/serve-calls';
import { adaptLogger } from '../../raft/adapt-logger';
import { MemberHost } from './member-host';

const forward = (level: string) => (message: string, fields?: LogFields) =>
  send({ kind: 'log', serverId: 0, line: JSON.stringify([level, message, fields]) });

const logger = { info: forward('info'), warn: forward('warn'), error: forward('error') };
serveCalls(new MemberHost(adaptLogger(logger, new Map(), {})));
