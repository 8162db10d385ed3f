/**
 * What a node takes part in (PROTOCOL.md rules 2 and 18). `asking`: what others have heard of its log. `catching up` with
 * them. `in doubt`: it has forgotten something, and waits for enough others. `learning`: from them. `voting`: in everything.
 */
export type MemberPhase = 'asking' | 'catching up' | 'in doubt' | 'learning' | 'voting';

export interface Standing {
  readonly phase: MemberPhase;
  /** Why it does not vote, for people; empty: it does. */
  readonly reason: string;
  /** Share of what it has to compare with others before it votes that is done, 0 to 1. */
  readonly learnt: number;
}

/** What is behind a phase, as far as it matters for people. */
interface Obstacle {
  /** Nodes that have not answered yet. */
  readonly silent: readonly string[];
  /** What speaks against its memory. */
  readonly doubt: string;
  /** Peers that it has compared its keys with; the one under way counts by its share. */
  readonly compared: number;
  readonly peers: number;
}

export function standingOf(phase: MemberPhase, obstacle: Obstacle): Standing {
  const learnt = phase === 'voting' ? 1 : Math.min(1, obstacle.compared / Math.max(1, obstacle.peers));
  return { phase, reason: reasonOf(phase, obstacle, learnt), learnt };
}

/** Why a node in this phase does not vote; empty: it does. */
function reasonOf(phase: MemberPhase, { silent, doubt }: Obstacle, learnt: number): string {
  const names = silent.join(', ');
  switch (phase) {
    case 'voting':
      return '';
    case 'asking':
      return `it asks ${names || 'the others'} what it may have missed`;
    case 'catching up':
      return 'it catches up with the others';
    case 'in doubt':
      return `its memory is in doubt (${doubt}), and too few others vote to say what it has to know; silent: ${names || 'none'}`;
    case 'learning':
      return `its memory was in doubt (${doubt}), so it learns from the others: ${Math.floor(learnt * 100)} % compared`;
  }
}
