/** Extracts code samples and shell commands from README.md, CONTRIBUTING.md and docs/. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The repository root, resolved from this file's compiled location in dist/test/docs/. */
export const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

export interface CodeBlock {
  /** The page and first line of the block, such as `docs/sdk/client.md:3`. */
  readonly location: string;
  /** The code fence's language, such as `ts` or `sh`. Empty for a terminal transcript. */
  readonly language: string;
  readonly text: string;
}

const BLOCK = /^```(\w*)\n(.*?)^```$/gms;

export interface Page {
  readonly name: string;
  readonly content: string;
}

export function pages(): Page[] {
  const names = readdirSync(join(CHECKOUT, 'docs'), { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.md'),
  );
  return ['README.md', 'CONTRIBUTING.md', ...names.map((name) => `docs/${name}`)].map((name) => ({
    name,
    content: readFileSync(join(CHECKOUT, name), 'utf8'),
  }));
}

export function codeBlocks(): CodeBlock[] {
  return pages().flatMap(({ name, content }) =>
    [...content.matchAll(BLOCK)].map(({ index, 1: language = '', 2: text = '' }) => {
      const line = content.slice(0, index).split('\n').length;
      return { location: `${name}:${line}`, language, text };
    }),
  );
}

export interface ShellCommand {
  readonly location: string;
  /** The unquoted arguments that follow `npx fulcrum` or `npm`. */
  readonly words: readonly string[];
}

/** Returns each distinct documented invocation of `program`, from `sh` blocks, `$` prompts and inline code. */
export function shellCommands(program: 'npx fulcrum' | 'npm'): ShellCommand[] {
  const found = new Map<string, ShellCommand>();
  for (const { location, text } of [...codeBlocks().flatMap(typedLines), ...pages().flatMap(quotedLines)]) {
    for (const command of commandsOf(text)) {
      if (!command.startsWith(`${program} `) || command.includes('…') || found.has(command)) continue;
      found.set(command, { location, words: wordsOf(command.slice(program.length)) });
    }
  }
  return [...found.values()];
}

interface Line {
  readonly location: string;
  readonly text: string;
}

function typedLines({ location, language, text }: CodeBlock): Line[] {
  const isScript = language === 'sh' || language === 'bash';
  if (!isScript && language !== '') return [];
  const lines = text.split('\n').filter((line) => isScript || line.startsWith('$ '));
  // A bare `fulcrum` is checked like `npx fulcrum`.
  return lines.map((line) => ({ location, text: line.replace(/^(\$ )?(?=fulcrum )/, 'npx ').replace(/^\$ /, '') }));
}

function quotedLines({ name, content }: Page): Line[] {
  const quoted = content.replaceAll(BLOCK, '').matchAll(/`([^`\n]+)`/g);
  return [...quoted].map(([, text = '']) => ({ location: name, text: text.replaceAll('\\|', '|') }));
}

const QUOTED_OR_PLAIN = /"([^"]*)"|'([^']*)'|([^\s"']+)/g;

/** Splits a shell line at `&&`, `;` and `|`, and drops a trailing comment or redirection. */
function commandsOf(line: string): string[] {
  const parts = line.match(/"[^"]*"|'[^']*'|&&|[;|]|(?:^|\s)#.*|[^"';|&#]+|[&#]/g) ?? [];
  const commands = [''];
  for (const part of parts) {
    if (/^\s?#/.test(part)) break;
    if (part === '&&' || part === ';' || part === '|') commands.push('');
    else commands.push(`${commands.pop()}${part}`);
  }
  return commands.map((command) => command.trim().replace(/ > [\w./-]+$/, ''));
}

function wordsOf(command: string): string[] {
  return [...command.matchAll(QUOTED_OR_PLAIN)].map(([, double, single, plain]) => double ?? single ?? plain ?? '');
}
