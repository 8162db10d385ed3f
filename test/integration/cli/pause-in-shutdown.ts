/** Preloaded into a node. If the file PAUSE_MARKER exists, the node pauses once, when it next closes a server. */
import { existsSync, rmSync } from 'node:fs';
import { Server } from 'node:net';

const marker = process.env['PAUSE_MARKER']!;

Server.prototype.close = new Proxy(Reflect.get(Server.prototype, 'close'), {
  apply(close, server, args): unknown {
    if (existsSync(marker)) {
      rmSync(marker);
      process.kill(process.pid, 'SIGSTOP');
    }
    return Reflect.apply(close, server, args);
  },
});
