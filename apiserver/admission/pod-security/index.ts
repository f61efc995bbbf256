/** The Pod Security Standards, as pure functions of labels and pods. */
export type { CheckedPod } from './pod';
export { podSecurityOf, UNCONFIGURED, type PodSecurityConfiguration } from './configuration';
export {
  ignoredLabelsText,
  isStricter,
  policyOf,
  standardName,
  type Level,
  type Standard,
} from './policy';
export { reasonsText, violationsOf, violationsText } from './violations';
