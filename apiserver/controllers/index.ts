/** Controllers that run inside an API server (layer 8). */
export {
  CONTROLLER_NAMES,
  Controllers,
  type ControllerName,
  type ControllersOptions,
  type Leadership,
} from './controllers';
export type { WhenPopulated } from './informers';
export { keepObject } from './kept-objects';
export { collectionPath, ResourceTable } from './resource-table';
export { selectControllers } from './selection';
export { WorkQueue } from './work-queue';
