/** Preloaded into each process of a cluster that `startCluster` runs. */
import { hookConditions } from './condition-hooks';

hookConditions(__filename);
