/** Every form whose directories are frozen. */
import { ETCD } from './etcd';
import type { Form } from './form';
import { LIBRARIES } from './libraries';
import { UP } from './up';

/** The forms, each with an archive for every release that has it. */
export const FORMS: readonly Form[] = [UP, ETCD, ...LIBRARIES];
