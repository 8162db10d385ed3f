/** Loads the watch transport on first use, because loading the protos takes longer than connecting a client. */
import type { ChangeTransport } from '../../../ports/changes.js';
import type { Credentials } from '../../../ports/tls.js';
import { loadModule } from '../../system/load-module.js';
import { limitConcurrentOpens } from './paced-transport.js';

export function lazyChangeTransport(credentials?: Credentials): ChangeTransport {
  let loading: Promise<ChangeTransport> | undefined;
  return {
    follow: (address, range, since, listener, node) => {
      loading ??= loadModule('watches', import('./watch-client.js')).then(({ GrpcChangeTransport }) =>
        limitConcurrentOpens(new GrpcChangeTransport(credentials)),
      );
      let isOver = false;
      let end = (): void => undefined;
      void loading
        .then((transport) => {
          if (!isOver) end = transport.follow(address, range, since, listener, node);
        })
        .catch((error: unknown) => {
          if (!isOver) listener.ended(error as Error);
        });
      return () => {
        isOver = true;
        end();
      };
    },
  };
}
