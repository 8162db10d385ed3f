/** Lets the console inject and list network faults. The proxies are the source of truth; no state is kept here. */
import { ChaosControls } from '../../../chaos/chaos-controls.js';
import type { ChaosTarget } from '../../../chaos/faults/fault.js';
import { EVERY_NODE } from '../../../chaos/faults/link-faults.js';
import { toxicText } from '../../../chaos/network.js';
import type { LinkFaults } from '../../console/ports.js';

export function linkFaultsOf(target: ChaosTarget): LinkFaults {
  const controls = new ChaosControls(target);
  const { network } = target;
  const bothWays = async (a: string, b: string, change: (from: string, to: string) => Promise<void>): Promise<void> => {
    await change(a, b);
    await change(b, a);
  };
  return {
    observe: async () =>
      (await network.toxics()).map((toxic) => ({
        from: toxic.from,
        to: toxic.to,
        isCut: toxic.type === 'timeout',
        slowMs: toxic.type === 'latency' ? (toxic.attributes['latency'] ?? 0) : 0,
        text: toxicText(toxic),
      })),
    cut: (a, b) => bothWays(a, b, (from, to) => controls.cut(from, to)),
    restore: (a, b) => bothWays(a, b, (from, to) => controls.healLink(from, to)),
    slow: (node, ms) => bothWays(node, EVERY_NODE, (from, to) => controls.latency({ from, to, ms })),
    slowLink: (a, b, ms) => bothWays(a, b, (from, to) => controls.latency({ from, to, ms })),
    isolate: (apart) => {
      const others = network.nodes.filter((id) => !apart.includes(id));
      return apart.length === 0 ? controls.join() : controls.partition(`${apart.join(' ')} | ${others.join(' ')}`);
    },
  };
}
