import type { ZoneStatus } from '../../core/members/zone-survival.js';
import type { Style } from './output.js';

/** Says whether the cluster survives the loss of a zone. Returns no lines for a cluster without zones. */
export function zoneLines(zones: readonly ZoneStatus[] | undefined, style: Style): string[] {
  if (zones === undefined) return [];
  const critical = zones.filter(({ survivesLoss }) => !survivesLoss);
  if (critical.length === 0) return [style.good('The cluster survives the loss of any one zone.')];
  return critical.map(({ zone, keysWithoutMajority }) => {
    const effect =
      keysWithoutMajority > 0
        ? `${Math.max(1, Math.round(keysWithoutMajority * 100))} % of the keys would have no majority`
        : 'the remaining nodes would not be a majority of the cluster';
    return style.warning(`The cluster does not survive the loss of zone ${zone}: ${effect}.`);
  });
}
