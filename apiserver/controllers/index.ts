/** Controllers that run inside an API server (layer 8). */
export {
  CONTROLLER_NAMES,
  Controllers,
  type ControllerName,
  type ControllersOptions,
  type Leadership,
} from './controllers';
export * from './framework';
export { keepObject } from './kept-objects';
export { collectionPath, objectPath, ResourceTable } from './resource-table';
export { selectControllers } from './selection';
