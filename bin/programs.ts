/** The source of `main.js`. The command and the test kit's threads share most of their code. */
import { workerData } from 'node:worker_threads';
import type { KitProgram } from '../testing/kit-thread';

const program = workerData as KitProgram | null;

if (program === 'kit-server') require('../testing/worker/main');
else if (program === 'kit-cluster') require('../testing/cluster/worker');
else if (program === 'kit-explore') require('../testing/explore/worker');
else require('../cli/main');
