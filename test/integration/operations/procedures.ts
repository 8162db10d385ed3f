/** Extracts the command blocks of docs/operations whose first line names a machine. */
import { basename } from 'node:path';
import { pages } from '../../docs/code-blocks.js';

export interface Block {
  /** The page's file name and the heading, separated by a colon. */
  readonly section: string;
  /** The words after `# On`, such as `each node`. */
  readonly machine: string;
  readonly script: string;
}

export const BLOCKS: readonly Block[] = pages()
  .filter(({ name }) => name.startsWith('docs/operations/'))
  .flatMap(({ name, content }) =>
    content.split(/^##+ /m).flatMap((part) =>
      Array.from(part.matchAll(/^```sh\n# On (.*?)\n(.*?)\n```$/gms), ([, machine = '', script = '']) => ({
        section: `${basename(name)}: ${part.split('\n')[0]}`,
        machine,
        script,
      })),
    ),
  );

/** Returns a section's block for a machine. `index` selects one of several. */
export function blockOf(section: string, machine: string, index = 0): Block {
  const block = BLOCKS.filter((one) => one.section === section && one.machine === machine)[index];
  if (block === undefined) throw new Error(`"${section}" lacks a block that starts with "# On ${machine}"`);
  return block;
}
