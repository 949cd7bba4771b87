// A minimal proxy on the undici that Node includes: a lower bound for orion's proxy with that client. It has no routes, balancing
// or metrics. It reads its options as JSON from standard input.

import * as http from 'node:http';
import * as https from 'node:https';
import { json } from 'node:stream/consumers';
import type { ProxyTargetOptions } from './proxy-target.ts';

type Dispatcher = NonNullable<RequestInit['dispatcher']>;

const options = (await json(process.stdin)) as ProxyTargetOptions;
const origin = `http://127.0.0.1:${options.replica}`;
await fetch(`${origin}/small`, { method: 'HEAD' }); // Loads undici.
const dispatcher = Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.1')) as Dispatcher;

function forward(
  { url: path = '/', rawHeaders: headers }: http.IncomingMessage,
  response: http.ServerResponse,
): void {
  dispatcher.dispatch(
    { origin, path, method: 'GET', headers },
    {
      onConnect: () => {},
      onHeaders(status, raw) {
        response.writeHead(
          status,
          raw.map((bytes) => bytes.toString('latin1')),
        );
        return true;
      },
      onData(data) {
        response.write(data);
        return true; // orion does not pause for a response of this size either.
      },
      onComplete: () => void response.end(),
      onError: () => void response.destroy(),
    },
  );
}

http.createServer(forward).listen(options.http, '127.0.0.1');
https
  .createServer({ cert: options.chain, key: options.privateKey }, forward)
  .listen(options.https, '127.0.0.1');
