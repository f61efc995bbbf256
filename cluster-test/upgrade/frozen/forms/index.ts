/** Every form whose directories are frozen. */
import { ALARMS } from './alarms';
import { ETCD, RESTORED } from './etcd';
import type { Form } from './form';
import { LIBRARIES } from './libraries';
import { BUNDLES } from './machines';
import { UP } from './up';

/** The forms, each with an archive for every release that has it. */
export const FORMS: readonly Form[] = [UP, ETCD, RESTORED, ALARMS, ...LIBRARIES, BUNDLES];
