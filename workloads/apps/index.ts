/** The controllers of the `apps` group, and that of ReplicationControllers. */
export { daemonSetController } from './daemon-set/daemon-set';
export { deploymentController } from './deployment/deployment';
export { replicaSetController, replicationController } from './replica-set/replica-set';
export { statefulSetController } from './stateful-set/stateful-set';
