/** Browser client for the console's HTTP API. */
import type { ConsoleView, Control, SecondView } from '../api.js';

const TOKEN_HEADER = 'x-fulcrum-token';
const TOKEN_KEPT_AS = 'fulcrum-token';

interface Listener {
  view(view: ConsoleView): void;
  seconds(seconds: readonly SecondView[]): void;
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
  on('seconds', (data) => listener.seconds(data as SecondView[]));
  on('notice', (data) => {
    source.close();
    listener.notice((data as { readonly text: string }).text);
  });
  source.addEventListener('open', () => listener.connected(true));
  source.addEventListener('error', () => listener.connected(false));
}

/** Moves the token from the URL fragment to session storage, which hides it from the address bar. */
export function takeToken(): void {
  const given = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (given === undefined) return;
  sessionStorage.setItem(TOKEN_KEPT_AS, given);
  history.replaceState(null, '', location.pathname);
}

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN_KEPT_AS) !== null;
}

/** Sends an operator action. Rejects with a message suitable for display. */
export async function control(what: Control): Promise<void> {
  const answer = await fetch('/api/control', {
    method: 'POST',
    headers: { 'content-type': 'application/json', [TOKEN_HEADER]: sessionStorage.getItem(TOKEN_KEPT_AS) ?? '' },
    body: JSON.stringify(what),
    // Deliver the request even if the page is closing.
    keepalive: true,
  });
  if (answer.ok) return;
  const { error } = (await answer.json()) as { readonly error: { readonly message: string } };
  throw new Error(error.message);
}
