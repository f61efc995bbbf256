/** Every way in which a test server may differ from kube-apiserver in a sequence. */
import type { AllowedDifference } from '../compare';

/** `caseName` matches the sample's name and the description of the step. */
export const ALLOWED_IN_SEQUENCES: readonly AllowedDifference[] = [];
