/** Simulates a grpc-js release without the private field `call.call.stream`, for every server of this process. */
import { Server, type UntypedHandleCall } from '@grpc/grpc-js';
import test from 'ava';

let probes = 0;

function hiding(handle: UntypedHandleCall): UntypedHandleCall {
  return (call: object, ...rest: unknown[]) => {
    const outer = call as { call: object };
    outer.call = new Proxy(outer.call, {
      get: (inner, name): unknown => {
        if (name === 'stream') return void (probes += 1);
        const value: unknown = Reflect.get(inner, name);
        return typeof value === 'function' ? value.bind(inner) : value;
      },
    });
    (handle as (...all: unknown[]) => void)(call, ...rest);
  };
}

const addService = Reflect.get(Server.prototype, 'addService');
Server.prototype.addService = function (service, handlers) {
  const hidden = Object.entries(handlers).map(([name, handle]) => [name, hiding(handle.bind(handlers))] as const);
  addService.call(this, service, Object.fromEntries(hidden));
};

test.after('the server detects that the private grpc-js stream field is missing', (t) => {
  t.true(probes > 0);
});
