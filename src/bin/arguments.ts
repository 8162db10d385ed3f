/** What the command line may hold, and the options that several commands share. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { parseAddress } from '../core/cluster-file/address.js';
import type { ClientLimit } from '../core/limits/token-bucket.js';
import { LEVELS, type Level } from '../core/level.js';
import { POLICIES } from '../core/policy.js';

/** Where the cluster is: what every command but `up` takes. */
export interface ClusterOptions {
  readonly cluster?: string | undefined;
}

/** What a command takes that finds the nodes with a cluster file, or without one. */
export interface NodesOptions extends ClusterOptions {
  readonly nodes?: readonly string[] | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsName?: string | undefined;
}

/** What a command that talks to the nodes takes. */
export interface ClientFlags extends NodesOptions {
  readonly level?: Level | undefined;
}

/** Every command takes it. */
export function addJson(command: Command): Command {
  return command.option('--json', 'print one JSON document on standard output, also for an error');
}

export function addCluster(command: Command): Command {
  return addJson(
    command.addOption(
      new Option('--cluster <file>', 'cluster file, or the folder that holds cluster.json (default: .fulcrum)').env(
        'FULCRUM_CLUSTER',
      ),
    ),
  );
}

/** A command about one node of the cluster. */
export function addNode(command: Command): Command {
  return addCluster(command.argument('<node>', 'its name, such as n2'));
}

/** `what` the addresses are for. */
export function addNodes(command: Command, what = 'to use instead of a cluster file'): Command {
  const file = (name: string, says: string, env: string): Option => new Option(`${name} <file>`, says).env(env);
  return addCluster(command)
    .option('--nodes <addresses>', `gRPC addresses host:port,… ${what}`, parseAddresses)
    .addOption(file('--tls-ca', 'whom to believe, with TLS (default: as the cluster file says)', 'FULCRUM_TLS_CA'))
    .addOption(file('--tls-cert', 'the certificate to show, in PEM form', 'FULCRUM_TLS_CERT'))
    .addOption(file('--tls-key', 'its key', 'FULCRUM_TLS_KEY'))
    .addOption(
      new Option('--tls-name <name>', "what the nodes' certificates name (default: the host dialled)").env(
        'FULCRUM_TLS_NAME',
      ),
    );
}

export function addClient(command: Command): Command {
  return addNodes(command).option(
    '--level <level>',
    `${LEVELS.join(', ')} (default: as the policy says)`,
    oneOf(LEVELS),
  );
}

export function wholeNumber(least: number, most: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^[0-9]+$/.test(text) && number >= least && number <= most) return number;
    throw new InvalidArgumentError(`It must be a whole number from ${least} to ${most}.`);
  };
}

const MS_OF: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const DURATIONS = 'a duration such as 500ms, 30s, 15m, 2h or 7d';

/** `500ms`, `30s`, `15m`, `2h` or `7d` in milliseconds. */
export function parseDuration(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * (MS_OF[unit ?? ''] ?? NaN));
  if (Number.isSafeInteger(ms) && ms > 0) return ms;
  throw new InvalidArgumentError(`It must be ${DURATIONS}.`);
}

/** A duration, or 0, in milliseconds. */
export function parseDurationOrZero(text: string): number {
  if (/^0(ms|s)?$/.test(text)) return 0;
  try {
    return parseDuration(text);
  } catch {
    throw new InvalidArgumentError(`It must be 0, or ${DURATIONS}.`);
  }
}

const BYTES_OF: Readonly<Record<string, number>> = { '': 1, k: 1e3, M: 1e6, G: 1e9 };

/** `500k`, `10M` or `1G` in bytes. */
export function parseBytes(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)([kMG]?)$/.exec(text) ?? [];
  const bytes = Math.round(Number(amount) * BYTES_OF[unit ?? '']!);
  if (Number.isSafeInteger(bytes) && bytes > 0) return bytes;
  throw new InvalidArgumentError('It must be a number of bytes such as 500k, 10M or 1G.');
}

export function parseShare(text: string): number {
  const number = Number(text);
  if (/^[0-9.]+$/.test(text) && number >= 0 && number <= 1) return number;
  throw new InvalidArgumentError('It must be a share from 0 to 1, such as 0.01.');
}

/** Requests a second, and after a colon the burst. */
export function parseClientLimit(text: string): ClientLimit {
  const [, rate, burst] = /^([0-9.]+)(?::([0-9]+))?$/.exec(text) ?? [];
  const ratePerSecond = Number(rate);
  const isRate = rate !== undefined && ratePerSecond > 0 && ratePerSecond < Infinity;
  if (!isRate || burst === '0') throw new InvalidArgumentError('It must be RATE or RATE:BURST, such as 5000:10000.');
  return burst === undefined ? { ratePerSecond } : { ratePerSecond, burst: Number(burst) };
}

export function oneOf<Word extends string>(words: readonly Word[]): (text: string) => Word {
  return (text) => {
    const word = words.find((one) => one === text.toUpperCase());
    if (word !== undefined) return word;
    throw new InvalidArgumentError(`It must be one of ${words.join(', ')}.`);
  };
}

export const parsePolicy = oneOf(POLICIES);

export function parseAddresses(text: string): readonly string[] {
  const addresses = text.split(',').map((one) => one.trim());
  if (addresses.every((one) => parseAddress(one) !== undefined)) return addresses;
  throw new InvalidArgumentError('It must be gRPC addresses such as 127.0.0.1:7401,127.0.0.1:7402.');
}
