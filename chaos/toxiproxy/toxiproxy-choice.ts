/** Selects the Toxiproxy server: TOXIPROXY_URL, then toxiproxy-server on the PATH, then the embedded server. */
import { invalidArgument } from '../../src/core/errors.js';
import {
  installedToxiproxy,
  startEmbedded,
  startInstalled,
  type ProcessOptions,
  type ToxiproxyProcess,
} from './toxiproxy-process.js';

/** `given` is an external server at TOXIPROXY_URL, which Fulcrum neither starts nor stops. */
export type ToxiproxyKind = 'given' | 'installed' | 'embedded';

export interface ChosenToxiproxy {
  readonly kind: ToxiproxyKind;
  /** The URL of the Toxiproxy HTTP API. */
  readonly url: string;
  /** The server process; undefined for an external server. */
  readonly process: ToxiproxyProcess | undefined;
}

interface ChoiceOptions extends ProcessOptions {
  /** Forces the installed or the embedded Toxiproxy server instead of selecting one automatically. */
  readonly use?: Exclude<ToxiproxyKind, 'given'> | undefined;
  /** Leaves toxiproxy-server on the PATH out of the automatic selection. */
  readonly preferEmbedded?: boolean | undefined;
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
}

export async function chooseToxiproxy(options: ChoiceOptions): Promise<ChosenToxiproxy> {
  const { use, env = process.env } = options;
  const given = env['TOXIPROXY_URL'];
  if (use === undefined && given !== undefined && given !== '') {
    return { kind: 'given', url: loopbackUrl(given), process: undefined };
  }
  const isEmbedded = use === undefined ? options.preferEmbedded === true : use === 'embedded';
  const program = isEmbedded ? undefined : installedToxiproxy(env['PATH']);
  if (program === undefined && use === 'installed') {
    throw invalidArgument('There is no toxiproxy-server on the PATH.');
  }
  const started = await (program === undefined ? startEmbedded(options) : startInstalled(program, options));
  return { kind: program === undefined ? 'embedded' : 'installed', url: started.url, process: started };
}

/** Throws unless the URL is on loopback, because the proxies must reach the nodes' loopback addresses. */
function loopbackUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'http:' && ['127.0.0.1', 'localhost', '[::1]'].includes(url.hostname))
    return url.origin + url.pathname.replace(/\/$/, '');
  throw invalidArgument(`TOXIPROXY_URL must be http://127.0.0.1:PORT or another loopback address, not ${text}`);
}
