/** Serves watches for any store that can publish new events and read old ones in order. */
export { openLocalWatch, type LocalWatchHost } from './local-watch';
export { WatchFeed, type WatchFeedOptions, type WatchFeedState } from './watch-feed';
