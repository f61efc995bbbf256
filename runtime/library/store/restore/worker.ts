/** The program of the thread of `restoreStore`. */
import { serveCalls } from '../../../../base/node/thread/serve-calls';
import { RestoreHost } from './restore-host';

serveCalls(new RestoreHost());
