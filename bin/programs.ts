/** The source of `main.js`. The command and the libraries' helpers share most of their code. */
import { workerData } from 'node:worker_threads';
import type { KitProgram } from '../testing/kit-thread';

const program = (process.env['KEELSON_HELPER'] ?? workerData) as KitProgram | 'restore' | null;

if (program === 'kit-server') require('../testing/worker/main');
else if (program === 'kit-cluster') require('../testing/cluster/worker');
else if (program === 'kit-explore') require('../testing/explore/worker');
else if (program === 'restore') require('../runtime/library/store/restore/worker');
else require('../cli/main');
