// Loads jco's implementation of WASI, and adapts it to many short-lived instances. This relies on its internals, so its
// version is pinned.

import type * as Http from '@bytecodealliance/preview2-shim/interfaces/wasi-http-types';
import { pathToFileURL } from 'node:url';
import { helperPath } from '../../../../src/platform/helper-programs.ts';
import { withUniqueNames } from './shim-headers.ts';

// The shim leaves files and streams that an instance did not drop to the garbage collector, which frees them late and in any
// order. Collect its finalizers instead.
const finalizers = new Set<() => void>();
class Collector {
  register = (_resource: object, finalizer: () => void): unknown => finalizers.add(finalizer);
  unregister = (finalizer: () => void): unknown => finalizers.delete(finalizer);
}
const { FinalizationRegistry } = globalThis;
Object.assign(globalThis, { FinalizationRegistry: Collector });
export const shim = await import('@bytecodealliance/preview2-shim');
export const { WASIShim } = await import('@bytecodealliance/preview2-shim/instantiation');
const { callExtension } = await import('@bytecodealliance/preview2-shim/io-worker');
Object.assign(globalThis, { FinalizationRegistry });
finalizers.clear();

const closeRequests = (): unknown =>
  callExtension(pathToFileURL(helperPath('wasmShimExtension')), 'close', []);
/** Whether the current instance has sent a request. */
let hasSent = false;

/** Frees the resources of the last instance, children first. */
export function freeResources(): void {
  for (const finalizer of [...finalizers].toReversed()) finalizer();
  finalizers.clear();
  if (hasSent) closeRequests();
  hasSent = false;
}

// Only a hint, and the shim's only use of a native module, which release files omit.
shim.filesystem.types.Descriptor.prototype.advise = () => undefined;

const { Fields, OutgoingBody, OutgoingResponse, ResponseOutparam } = shim.http.types;
const original = {
  body: Reflect.get(OutgoingResponse.prototype, 'body'),
  finish: OutgoingBody.finish.bind(OutgoingBody),
  set: ResponseOutparam.set.bind(ResponseOutparam),
};
const bodies = new WeakMap<Http.OutgoingResponse | Http.ResponseOutparam, Http.OutgoingBody>();
const finishedBodies = new WeakSet<Http.OutgoingBody>();

OutgoingResponse.prototype.body = function (this: Http.OutgoingResponse) {
  const body = original.body.call(this);
  bodies.set(this, body);
  return body;
};

OutgoingBody.finish = (body) => {
  original.finish(body, undefined); // The shim rejects trailers.
  finishedBodies.add(body);
};

ResponseOutparam.set = (outparam, result) => {
  if (result.tag === 'err') throw new Error(`the component responded with the error ${result.val.tag}`);
  const response = result.val;
  const entries = response.headers().entries();
  const headers = withUniqueNames(entries.map(([name, value]) => [name, Buffer.from(value).toString()]));
  response.headers = () =>
    Fields.fromList(Array.from(headers, ([name, value]) => [name, Buffer.from(value)]));
  const given = bodies.get(response);
  const body = given ?? response.body(); // The shim requires one.
  // After an exception, JavaScript components respond with 500 and leave the body open.
  if (given === undefined || response.statusCode() === 500) finishedBodies.add(body);
  bodies.set(outparam, body);
  original.set(outparam, result);
};

export function send(
  request: Http.OutgoingRequest,
  options?: Http.RequestOptions,
): Http.FutureIncomingResponse {
  if (!hasSent) closeRequests(); // The first call installs the extension.
  hasSent = true;
  const response = shim.http.outgoingHandler.handle(request, options);
  try {
    OutgoingBody.finish(request.body(), undefined); // The shim would wait for it.
  } catch {
    // The component has taken the body, and finishes it.
  }
  return response;
}

export type Handle = (request: Http.IncomingRequest, outparam: Http.ResponseOutparam) => void;

/** Returns the port, on loopback. An incomplete response is an uncaught error; the shim would send it as complete. */
export function serve(handle: Handle): number {
  const checked: Handle = (request, outparam) => {
    const method = request.method();
    if (method.tag === 'other') method.val = method.val.toUpperCase();
    const requestBody = request.consume(); // The shim frees only consumed bodies.
    request.consume = () => requestBody;
    handle(request, outparam);
    const body = bodies.get(outparam);
    if (body === undefined || !finishedBodies.has(body))
      throw new Error('the component returned without a complete response');
  };
  const server = new shim.http.HTTPServer({ handle: checked });
  server.listen(0, '127.0.0.1');
  return (server.address() as { readonly port: number }).port;
}
