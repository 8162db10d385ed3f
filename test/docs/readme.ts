/** Reads the README as a walk-through: the commands that a reader types, and the files that a reader saves. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHECKOUT } from './code-blocks.js';

export const README = readFileSync(join(CHECKOUT, 'README.md'), 'utf8');

const BLOCK_OR_INLINE = /^```(\w*)\n(.*?)^```$|`([^`\n]+)`/gms;
/** Inline code that looks like a command, but that a reader is not meant to type. */
const NOT_COMMANDS = ['kill -9'];

/**
 * Returns each distinct command in order of appearance. Inline code is a command if it has several words. A transcript
 * may repeat a command, so it runs as one unit and only its first command is listed.
 */
export function commandsIn(markdown: string): string[] {
  const commands = [...markdown.matchAll(BLOCK_OR_INLINE)].flatMap(([, language, block = '', inline]) => {
    if (inline !== undefined) return inline.includes(' ') ? [inline.replaceAll('\\|', '|')] : [];
    if (language === 'js' || language === 'ts') return [];
    if (language === '') return exchangesIn(block)[0]?.command ?? [];
    return block.split('\n').map((line) => line.replace(/(^|\s)#.*/, '').trim());
  });
  return [...new Set(commands)].filter((command) => command !== '' && !NOT_COMMANDS.includes(command));
}

/** One command of a transcript, and the output that the page shows for it. */
interface Exchange {
  readonly command: string;
  readonly output: string;
}

function exchangesIn(transcript: string): Exchange[] {
  const exchanges = transcript.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
  return Array.from(exchanges, ([, command = '', output = '']) => ({ command, output }));
}

/** Returns the transcript that starts with this command. */
export function transcriptOf(markdown: string, firstCommand: string): Exchange[] {
  const blocks = [...markdown.matchAll(BLOCK_OR_INLINE)].filter(([, language]) => language === '');
  const transcript = blocks
    .map(([, , block = '']) => exchangesIn(block))
    .find(([first]) => first?.command === firstCommand);
  if (transcript === undefined) throw new Error(`No transcript starts with ${firstCommand}.`);
  return transcript;
}

/** Returns the code block that the README says to save under this name. */
export function savedAs(name: string): string {
  const saved = README.matchAll(/save this as `([^`]+)`.*?^```\w*\n(.*?)^```$/gims);
  const text = [...saved].find(([, file]) => file === name)?.[2];
  if (text === undefined) throw new Error(`The README has no code to save as ${name}.`);
  return text;
}
