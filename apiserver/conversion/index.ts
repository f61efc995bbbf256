/** Version conversion at the storage boundary (layer 5), for built-in and custom resources. */
export { ConversionError, type StorageConversion } from './conversion';
export { conversionCache, type ConversionCache } from './conversion-cache';
export { ConvertingStorage } from './converting-storage';
export * from './removed-versions';
