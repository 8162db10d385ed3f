/** Opens live maps over the prefix `flag/`, whose valid values are numbers. */
import type { Client } from '../../../src/client/client.js';
import { LiveMap, type LiveMapOptions, type LiveMapSource } from '../../../src/client/watch/live-map.js';
import { invalidArgument } from '../../../src/core/errors.js';

export const PREFIX = 'flag/';

export function openFlags(
  client: Client,
  options?: LiveMapOptions,
  overrides: { watch?: LiveMapSource<number>['watch']; convert?: (value: number) => Promise<number> } = {},
): Promise<LiveMap<number>> {
  const source: LiveMapSource<number> = {
    watch: overrides.watch ?? ((given) => client.watch({ ...given, prefix: PREFIX })),
    keyOf: (key) => key.slice(PREFIX.length) || undefined,
    valueOf: ({ key, value }) => {
      if (typeof value === 'number') return overrides.convert?.(value) ?? value;
      throw invalidArgument(`${key} is not a number`);
    },
  };
  return LiveMap.open(source, options);
}
