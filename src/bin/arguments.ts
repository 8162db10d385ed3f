/** Argument parsers and the options that several commands share. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { parseAddress } from '../core/cluster-file/address.js';
import type { ClientLimit } from '../core/limits/token-bucket.js';
import { LEVELS, type Level } from '../core/level.js';
import { explainCapTerm, POLICIES, policyNamed, type Policy } from '../core/policy.js';

/** Options of commands that use a cluster file. */
export interface ClusterOptions {
  readonly cluster?: string | undefined;
}

/** Options of commands that accept either a cluster file or node addresses. */
export interface NodesOptions extends ClusterOptions {
  readonly nodes?: readonly string[] | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsName?: string | undefined;
}

/** Options of commands that read or write keys. */
export interface ClientFlags extends NodesOptions {
  readonly level?: Level | undefined;
}

/** Adds `--json`, which every command accepts. */
export function addJsonOption(command: Command): Command {
  return command.option('--json', 'print results and errors as JSON on standard output');
}

export function addClusterOptions(command: Command): Command {
  return addJsonOption(
    command.addOption(
      new Option(
        '--cluster <file>',
        'cluster file, or the folder that holds cluster.json (default: .fulcrum, else .)',
      ).env('FULCRUM_CLUSTER'),
    ),
  );
}

const TLS_FLAGS = [
  ['--tls-ca <file>', 'CA certificate for verifying the nodes (default: from the cluster file)', 'FULCRUM_TLS_CA'],
  ['--tls-cert <file>', 'client certificate in PEM format', 'FULCRUM_TLS_CERT'],
  ['--tls-key <file>', 'private key of the client certificate', 'FULCRUM_TLS_KEY'],
  [
    '--tls-name <name>',
    "server name expected in the nodes' certificates (default: the node's host)",
    'FULCRUM_TLS_NAME',
  ],
] as const;

/**
 * Adds the cluster and TLS options to a command that starts nodes, and so needs the cluster file. Only flags override
 * the file's credentials, because the environment may hold those of an application or of another cluster.
 */
export function addClusterTlsOptions(command: Command): Command {
  addClusterOptions(command);
  for (const [flag, help] of TLS_FLAGS) command.option(flag, help);
  return command;
}

/** Adds `--nodes` and the cluster and TLS options. `what` completes the help text of `--nodes`. */
export function addConnectionOptions(command: Command, what = 'to use instead of a cluster file'): Command {
  addClusterOptions(command).option('--nodes <addresses>', `gRPC addresses host:port,… ${what}`, parseAddresses);
  for (const [flag, help, variable] of TLS_FLAGS) command.addOption(new Option(flag, help).env(variable));
  return command;
}

export function addClientOptions(command: Command): Command {
  return addConnectionOptions(command).option(
    '--level <level>',
    `consistency level: ${LEVELS.join(', ')} (default: set by the policy)`,
    oneOf(LEVELS),
  );
}

export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^[0-9]+$/.test(text) && number >= min && number <= max) return number;
    throw new InvalidArgumentError(`The value must be a whole number from ${min} to ${max}.`);
  };
}

const MS_PER_UNIT: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const DURATION_HINT = 'a duration such as 500ms, 30s, 15m, 2h or 7d';

/** Parses a duration such as `500ms`, `30s`, `15m`, `2h` or `7d` into milliseconds. */
export function parseDuration(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * (MS_PER_UNIT[unit ?? ''] ?? NaN));
  if (Number.isSafeInteger(ms) && ms > 0) return ms;
  throw new InvalidArgumentError(`The value must be ${DURATION_HINT}.`);
}

/** Like {@link parseDuration}, but also accepts zero. */
export function parseDurationOrZero(text: string): number {
  if (/^0(ms|s)?$/.test(text)) return 0;
  try {
    return parseDuration(text);
  } catch {
    throw new InvalidArgumentError(`The value must be 0, or ${DURATION_HINT}.`);
  }
}

const BYTES_PER_UNIT: Readonly<Record<string, number>> = { '': 1, k: 1e3, M: 1e6, G: 1e9 };

/** Parses a size such as `500k`, `10M` or `1G` into bytes. */
export function parseBytes(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)([kMG]?)$/.exec(text) ?? [];
  const bytes = Math.round(Number(amount) * BYTES_PER_UNIT[unit ?? '']!);
  if (Number.isSafeInteger(bytes) && bytes > 0) return bytes;
  throw new InvalidArgumentError('The size must be a number of bytes such as 500k, 10M or 1G.');
}

export function parseFraction(text: string): number {
  const number = Number(text);
  if (/^[0-9.]+$/.test(text) && number >= 0 && number <= 1) return number;
  throw new InvalidArgumentError('The value must be a fraction from 0 to 1, such as 0.01.');
}

/** Parses `RATE` or `RATE:BURST`, with the rate in requests per second. */
export function parseClientLimit(text: string): ClientLimit {
  const [, rate, burst] = /^([0-9.]+)(?::([0-9]+))?$/.exec(text) ?? [];
  const ratePerSecond = Number(rate);
  const isRate = rate !== undefined && ratePerSecond > 0 && ratePerSecond < Infinity;
  if (!isRate || burst === '0')
    throw new InvalidArgumentError('The rate limit must be RATE or RATE:BURST, such as 5000:10000.');
  return burst === undefined ? { ratePerSecond } : { ratePerSecond, burst: Number(burst) };
}

export function oneOf<Word extends string>(words: readonly Word[]): (text: string) => Word {
  return (text) => {
    const word = words.find((one) => one === text.toUpperCase());
    if (word !== undefined) return word;
    throw new InvalidArgumentError(`The value must be one of ${words.join(', ')}.`);
  };
}

export function parsePolicy(text: string): Policy {
  const policy = policyNamed(text);
  if (policy !== undefined) return policy;
  throw new InvalidArgumentError(`${explainCapTerm(text) ?? `The value must be one of ${POLICIES.join(', ')}`}.`);
}

/** Removes the white space and byte order mark that a file leaves around a host or URL. */
export function trimmed(text: string): string {
  return text.trim();
}

export function parseAddresses(text: string): readonly string[] {
  const addresses = text.split(',').map((one) => one.trim());
  if (addresses.every((one) => parseAddress(one) !== undefined)) return addresses;
  throw new InvalidArgumentError('The list must contain gRPC addresses such as 127.0.0.1:7401,127.0.0.1:7402.');
}
