/** `fulcrum completion`: prints a shell script that defines the `fulcrum` command and its tab completion. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Argument, type Command } from 'commander';
import { LEVELS } from '../../core/level.js';
import { POLICIES } from '../../core/policy.js';
import { addJsonOption } from '../arguments.js';
import { commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

/** The command that loads the tab completion script, for each supported shell. */
const SETUP_LINE_BY_SHELL = {
  bash: 'eval "$(npx fulcrum completion bash)"',
  zsh: 'eval "$(npx fulcrum completion zsh)"',
  fish: 'npx fulcrum completion fish | source',
} as const;

type Shell = keyof typeof SETUP_LINE_BY_SHELL;
const SHELLS = Object.keys(SETUP_LINE_BY_SHELL) as readonly Shell[];

const HELP_DETAILS = `
The script also lets you run "fulcrum" without npx. To load it in every shell,
add the line to ~/.bashrc, ~/.zshrc or ~/.config/fish/config.fish, replacing
"npx fulcrum" with the command's full path.`;

export function setup(command: Command): void {
  addJsonOption(
    command.addArgument(new Argument('<shell>', 'the shell to generate the completion script for').choices(SHELLS)),
  )
    .addHelpText('after', `\nExample:\n${SHELLS.map((shell) => `  $ ${SETUP_LINE_BY_SHELL[shell]}`).join('\n')}`)
    .addHelpText('after', HELP_DETAILS)
    .action(
      commandAction(async (shell: Shell, _options: object, output: Output) => {
        const script = completionScript(shell);
        output.result({ shell, script }, script.trimEnd());
      }),
    );
}

/** Returns the command that loads completion in the user's shell, falling back to bash. */
export function setupLine(): string {
  const own = basename(process.env['SHELL'] ?? '');
  return SETUP_LINE_BY_SHELL[SHELLS.find((shell) => shell === own) ?? 'bash'];
}

/** The commands and their options, written by scripts/bundle.mjs. */
const COMPLETIONS_FILE = new URL('../completion.json', import.meta.url);
const LAUNCHER = fileURLToPath(new URL('../../../../src/bin/fulcrum.mjs', import.meta.url));

/** Placeholders that the shell scripts replace with node IDs or file names when the user presses Tab. */
const NODES_PLACEHOLDER = '@nodes';
const FILES_PLACEHOLDER = '@files';

/** Tab completion candidates for each argument placeholder, such as `node` in `--id <node>`. */
const CHOICES_BY_ARGUMENT: Readonly<Record<string, readonly string[]>> = {
  level: LEVELS,
  policy: POLICIES,
  node: [NODES_PLACEHOLDER],
  from: [NODES_PLACEHOLDER, 'clients'],
  to: [NODES_PLACEHOLDER, 'clients'],
  file: [FILES_PLACEHOLDER],
  folder: [FILES_PLACEHOLDER],
};

interface CommandCompletions {
  /** The full command name, such as `get` or `chaos pause`. */
  readonly path: string;
  readonly about: string;
  readonly options: readonly OptionCompletions[];
  /** Positional completions: subcommands or argument values. */
  readonly words: readonly string[];
}

interface OptionCompletions {
  readonly flag: string;
  readonly about: string;
  readonly takes: readonly string[];
  readonly hasValue: boolean;
}

/** Collects each command's completions. Runs at build time, because loading all commands would slow shell startup. */
export function completionWords(program: Command): CommandCompletions[] {
  return program.commands.flatMap((command) => [
    completionsOf(command, ''),
    ...command.commands.map((one) => completionsOf(one, `${command.name()} `)),
  ]);
}

function completionScript(shell: Shell): string {
  const commands = JSON.parse(readFileSync(COMPLETIONS_FILE, 'utf8')) as CommandCompletions[];
  return shell === 'fish' ? fishScript(commands) : bashScript(commands, shell === 'zsh' ? ZSH_PREAMBLE : '');
}

function completionsOf(command: Command, before: string): CommandCompletions {
  const choices = command.registeredArguments.flatMap((one) => one.argChoices ?? CHOICES_BY_ARGUMENT[one.name()] ?? []);
  return {
    path: `${before}${command.name()}`,
    about: command.description(),
    options: [
      ...command.options.map(({ flags, long, description, argChoices }) => {
        const place = /<(.+)>/.exec(flags)?.[1];
        const takes = argChoices ?? CHOICES_BY_ARGUMENT[place ?? ''] ?? [];
        return { flag: long!, about: description, takes, hasValue: place !== undefined };
      }),
      { flag: '--help', about: 'print help', takes: [], hasValue: false },
    ],
    words: [...command.commands.map((one) => one.name()), ...new Set(choices)],
  };
}

/** Quotes a string for bash, zsh and fish. */
function shellQuote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

const ZSH_PREAMBLE = `(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
autoload -Uz bashcompinit && bashcompinit
`;

/** Generates a script compatible with bash 3.2, which macOS ships. zsh runs it through bashcompinit. */
function bashScript(commands: readonly CommandCompletions[], first: string): string {
  const top = commands.filter(({ path }) => !path.includes(' ')).map(({ path }) => path);
  const groups = commands.filter(({ path }) => commands.some((one) => one.path.startsWith(`${path} `)));
  const options = new Map(commands.flatMap((one) => one.options).map((option) => [option.flag, option]));
  const values = [...options.values()].filter(({ hasValue }) => hasValue);
  return `${first}command -v fulcrum >/dev/null || fulcrum() { node ${shellQuote(LAUNCHER)} "$@"; }

_fulcrum_nodes() {
  local file=\${FULCRUM_CLUSTER:-.fulcrum} index
  for ((index = 2; index < COMP_CWORD; index++)); do
    [[ \${COMP_WORDS[index]} == --cluster ]] && file=\${COMP_WORDS[index + 1]}
  done
  [[ -d $file ]] && file=$file/cluster.json
  sed -n 's/.*"id": *"\\([^"]*\\)".*/\\1/p' "$file" 2>/dev/null
}

_fulcrum() {
  local current=\${COMP_WORDS[COMP_CWORD]} before=\${COMP_WORDS[COMP_CWORD - 1]} command=\${COMP_WORDS[1]} options= words=
  if ((COMP_CWORD > 2)); then
    case $command in ${groups.map(({ path }) => path).join(' | ')}) command="$command \${COMP_WORDS[2]}" ;; esac
  fi
  if ((COMP_CWORD == 1)); then
    words='${top.join(' ')} --help --version'
  else
    case $command in
${commands.map(({ path, options: own, words }) => `      '${path}') options='${own.map(({ flag }) => flag).join(' ')}' words='${words.join(' ')}' ;;`).join('\n')}
    esac
    case $before in
${values.map(({ flag, takes }) => `      ${flag}) options= words='${takes.join(' ')}' ;;`).join('\n')}
    esac
    [[ $current == -* ]] && words=$options
  fi
  COMPREPLY=()
  if [[ $words == *${FILES_PLACEHOLDER}* ]]; then
    compopt -o filenames 2>/dev/null
    COMPREPLY=($(compgen -f -- "$current"))
    return
  fi
  [[ $words == *${NODES_PLACEHOLDER}* ]] && words="\${words/${NODES_PLACEHOLDER}/} $(_fulcrum_nodes)"
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -F _fulcrum fulcrum
`;
}

function fishScript(commands: readonly CommandCompletions[]): string {
  const taken = (words: readonly string[]): string => {
    const text = words.map((word) => (word === NODES_PLACEHOLDER ? '(_fulcrum_nodes)' : word)).join(' ');
    return words.includes(FILES_PLACEHOLDER) ? '-rF' : `-xa ${shellQuote(text)}`;
  };
  const lines = commands.flatMap(({ path, about, options, words }) => {
    const [name, group = ''] = path.split(' ').reverse();
    const within = `complete -c fulcrum -n '_fulcrum_within ${path}'`;
    const isGroup = commands.some((one) => one.path.startsWith(`${path} `));
    return [
      `complete -c fulcrum -n '_fulcrum_after ${group}' -a ${name} -d ${shellQuote(about)}`,
      ...(words.length === 0 || isGroup ? [] : [`${within} ${taken(words)}`]),
      ...options.map(
        (option) =>
          `${within} -l ${option.flag.slice(2)}${option.hasValue ? ` ${taken(option.takes)}` : ''} -d ${shellQuote(option.about)}`,
      ),
    ];
  });
  return `type -q fulcrum; or function fulcrum; node ${shellQuote(LAUNCHER)} $argv; end

function _fulcrum_nodes
  set -l file (test -n "$FULCRUM_CLUSTER"; and echo $FULCRUM_CLUSTER; or echo .fulcrum)
  test -d $file; and set file $file/cluster.json
  sed -n 's/.*"id": *"\\([^"]*\\)".*/\\1/p' $file 2>/dev/null
end
function _fulcrum_after
  test (commandline -opc | string join ' ') = (string trim "fulcrum $argv")
end
function _fulcrum_within
  string match -q "fulcrum $argv *" (commandline -opc | string join ' ')' '
end

complete -c fulcrum -f
${lines.join('\n')}
`;
}
