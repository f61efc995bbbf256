/** The program of a member's helper. */
import { programId } from '../../../../base/node/process/offload/begin';
import { serveProgram } from '../../../../base/node/process/offload/serve-program';
import type { LogFields } from '../../../../base/ports/logger';
import { tuneReplicaProcess } from '../../../process-tuning';
import { adaptLogger } from '../../raft/adapt-logger';
import { MemberHost } from './member-host';

if (programId() !== undefined) tuneReplicaProcess();

serveProgram((log) => {
  const forward = (level: string) => (message: string, fields?: LogFields) =>
    log(JSON.stringify([level, message, fields]));
  const logger = { info: forward('info'), warn: forward('warn'), error: forward('error') };
  return new MemberHost(adaptLogger(logger, new Map(), {}));
});
