/** keelson's own routes under `/keelson/v1/` (layer 8). See docs/faults.md. */
export { Control, type ControlOptions, type ControlParts } from './control';
export { booleanQuery, choiceQuery, integerQuery } from './query';
export type { ControlRequest, ControlRoute } from './route';
export { controlNotFound } from './route-table';
