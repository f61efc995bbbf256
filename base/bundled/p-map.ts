/** An ES module, which jest cannot require. The build replaces this file with a bundle. */
export { default as pMap, pMapStop } from 'p-map';
