/** A client of the console's HTTP API. */
import type { ConsoleView, Control } from '../../src/console/api.js';
import type { KeyReplies, KeyRequest } from '../../src/console/keys/key-api.js';

export function consoleClient(address: string) {
  const url = new URL(address);
  const headers = { 'content-type': 'application/json', 'x-fulcrum-token': url.hash.replace('#token=', '') };
  const post = (path: string, body: object) =>
    fetch(new URL(path, url), { method: 'POST', headers, body: JSON.stringify(body) });
  return {
    state: async () => (await (await fetch(new URL('/api/state', url))).json()) as ConsoleView,
    control: (what: Control) => post('/api/control', what),
    /** Rejects with the HTTP status and the body. */
    keys: async <R extends KeyRequest>(request: R): Promise<KeyReplies[R['do']]> => {
      const answer = await post('/api/keys', request);
      if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
      return (await answer.json()) as KeyReplies[R['do']];
    },
  };
}
