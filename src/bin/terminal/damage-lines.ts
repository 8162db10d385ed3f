/** Formats the warnings of `fulcrum status` about damaged records. */
import { FULL_RECOVERY_ADVICE, type DamageStats, type ScrubStats } from '../../core/live/damage-stats.js';
import type { Style } from './output.js';

interface DamagedNode {
  readonly id: string;
  readonly damage?: DamageStats | undefined;
  readonly scrub?: ScrubStats | undefined;
}

export function damageLines(nodes: readonly DamagedNode[], style: Style): string[] {
  return nodes.flatMap(({ id, damage, scrub }) => [
    ...(scrub?.needsRecovery === true ? [style.bad(`${id} needs a full recovery. ${FULL_RECOVERY_ADVICE}`)] : []),
    ...(damage === undefined || damage.found === 0 ? [] : [recordsLine(id, damage, style)]),
  ]);
}

function recordsLine(id: string, { found, repaired, reverted, left }: DamageStats, style: Style): string {
  const older = reverted === 0 ? '' : ` (${reverted} with an older value; the log names the keys)`;
  const counts = `${id}: damaged records since its start: ${found} found, ${repaired} repaired${older}, ${left} left.`;
  return left === 0
    ? style.warning(`${counts} Check the disk.`)
    : style.bad(`${counts} List them with: npx fulcrum scrub ${id}`);
}
