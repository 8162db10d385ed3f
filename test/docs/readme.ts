/** Reads the README as a walk-through: the commands that a reader types, and the files that a reader saves. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHECKOUT } from './code-blocks.js';

export const README = readFileSync(join(CHECKOUT, 'README.md'), 'utf8');

const BLOCK_OR_INLINE = /^```(\w*)\n(.*?)^```$|`([^`\n]+)`/gms;
/** Inline code that looks like a command, but that a reader is not meant to type. */
const NOT_COMMANDS = ['kill -9'];

/** Returns each distinct command in order of appearance. Inline code is a command if it has several words. */
export function commandsIn(markdown: string): string[] {
  const commands = [...markdown.matchAll(BLOCK_OR_INLINE)].flatMap(([, language, block = '', inline]) => {
    if (inline !== undefined) return inline.includes(' ') ? [inline.replaceAll('\\|', '|')] : [];
    if (language === 'js' || language === 'ts') return [];
    const typed = block.split('\n').filter((line) => language !== '' || line.startsWith('$ '));
    return typed.map((line) => line.replace(/^\$ |(^|\s)#.*/g, '').trim());
  });
  return [...new Set(commands)].filter((command) => command !== '' && !NOT_COMMANDS.includes(command));
}

/** Returns the code block that the README says to save under this name. */
export function savedAs(name: string): string {
  const saved = README.matchAll(/save this as `([^`]+)`.*?^```\w*\n(.*?)^```$/gims);
  const text = [...saved].find(([, file]) => file === name)?.[2];
  if (text === undefined) throw new Error(`The README has no code to save as ${name}.`);
  return text;
}
