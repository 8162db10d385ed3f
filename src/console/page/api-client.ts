/** Browser client for the console's HTTP API. */
import type { ConsoleView, Control, ChartSample } from '../api.js';
import type { KeyReplies, KeyRequest } from '../keys/key-api.js';
import type { MetricsSource } from './source-switch.js';

const TOKEN_HEADER = 'x-fulcrum-token';
const TOKEN_STORAGE_KEY = 'fulcrum-token';

interface Listener {
  view(view: ConsoleView): void;
  seconds(source: MetricsSource, seconds: readonly ChartSample[]): void;
  /** Called when the event stream connects or disconnects. */
  connected(isConnected: boolean): void;
  notice(text: string): void;
}

/**
 * Subscribes to the console's server-sent events. Reconnects automatically, unless the server disconnected this browser
 * tab for reading too slowly.
 */
export function subscribeToConsole(listener: Listener): void {
  const source = new EventSource('/api/events');
  const on = (name: string, use: (data: unknown) => void): void => {
    source.addEventListener(name, (event: MessageEvent<string>) => use(JSON.parse(event.data)));
  };
  on('view', (data) => listener.view(data as ConsoleView));
  on('seconds', (data) => listener.seconds('demo', data as ChartSample[]));
  on('traffic', (data) => listener.seconds('traffic', data as ChartSample[]));
  on('notice', (data) => {
    source.close();
    listener.notice((data as { readonly text: string }).text);
  });
  source.addEventListener('open', () => listener.connected(true));
  source.addEventListener('error', () => listener.connected(false));
}

/** Moves the token from the URL fragment to session storage, which hides it from the address bar. */
export function storeTokenFromUrl(): void {
  // A restarted console's URL differs only in its fragment, and opening such a URL does not reload the page.
  addEventListener('hashchange', () => {
    if (tokenInUrl() !== undefined) location.reload();
  });
  const given = tokenInUrl();
  if (given === undefined) return;
  sessionStorage.setItem(TOKEN_STORAGE_KEY, given);
  history.replaceState(null, '', location.pathname);
}

function tokenInUrl(): string | undefined {
  return /^#token=([\w-]+)$/.exec(location.hash)?.[1];
}

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN_STORAGE_KEY) !== null;
}

/** Sends an operator action. Rejects with a message suitable for display. */
export async function sendControl(what: Control): Promise<void> {
  // `keepalive` delivers the request even if the page is closing.
  await fetchApi('/api/control', { method: 'POST', body: JSON.stringify(what), keepalive: true });
}

export function sendKeyRequest<R extends KeyRequest>(request: R): Promise<KeyReplies[R['do']]> {
  return fetchApi('/api/keys', { method: 'POST', body: JSON.stringify(request) });
}

/** Fetches the state with the keys and values that the event stream hides. */
export function fetchState(): Promise<ConsoleView> {
  return fetchApi('/api/state', {});
}

export function errorText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

async function fetchApi<T>(path: string, request: RequestInit): Promise<T> {
  const headers = {
    'content-type': 'application/json',
    [TOKEN_HEADER]: sessionStorage.getItem(TOKEN_STORAGE_KEY) ?? '',
  };
  const answer = await fetch(path, { ...request, headers }).catch((cause: unknown) => {
    throw new Error('The console did not respond, so the outcome is unknown. Check that it is still running.', {
      cause,
    });
  });
  const body: unknown = await answer.json();
  if (answer.ok) return body as T;
  throw new Error((body as { readonly error: { readonly message: string } }).error.message);
}
