/** The program of the helper of `restoreStore`. */
import { serveProgram } from '../../../../base/node/process/offload/serve-program';
import { RestoreHost } from './restore-host';

serveProgram(() => new RestoreHost());
