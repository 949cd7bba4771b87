// A component that calls WASI directly. The path of a request selects an action, and the query is its argument.

import environment from 'wasi:cli/environment@0.2.12';
import stdout from 'wasi:cli/stdout@0.2.12';
import preopens from 'wasi:filesystem/preopens@0.2.12';
import outgoingHandler from 'wasi:http/outgoing-handler@0.2.12';
import types from 'wasi:http/types@0.2.12';
import sockets from 'wasi:sockets/tcp-create-socket@0.2.12';

const { Fields, OutgoingBody, OutgoingRequest, OutgoingResponse, ResponseOutparam } = types;
const encode = (text) => Uint8Array.from(text, (character) => character.charCodeAt(0));
const decode = (bytes) => String.fromCharCode(...bytes);

function* chunksOf(message) {
  const body = message.consume();
  const stream = body.stream();
  try {
    for (;;) yield stream.blockingRead(4096n);
  } catch {
    // The stream has ended.
  }
}

/** `location`: MOUNT:PATH. */
function open(location, openFlags, flags) {
  const [target, path] = location.split(':');
  const [directory] = preopens.getDirectories().find(([, name]) => name === target);
  return directory.openAt({ symlinkFollow: true }, path, openFlags, flags);
}

function get(authority) {
  const request = new OutgoingRequest(new Fields());
  request.setScheme({ tag: 'HTTP' });
  request.setAuthority(authority);
  request.setPathWithQuery('/');
  const future = outgoingHandler.handle(request, null);
  future.subscribe().block();
  return future.get().val.val;
}

let count = 0;
const leaked = [];

const actions = {
  count: () => (count += 1),
  env: (name) => new Map(environment.getEnvironment()).get(name),
  method: (_, request) => request.method().val,
  allocate: (mebibytes) => new Uint8Array(mebibytes * 2 ** 20).fill(1).length,
  mounts: () => preopens.getDirectories().map(([, name]) => name),
  read: (location) => decode(open(location, {}, { read: true }).read(100n, 0n)[0]),
  write: (location) => open(location, { create: true }, { write: true }).write(encode('new'), 0n),
  leak: (location) => leaked.push(open(location, {}, { read: true })),
  socket: () => sockets.createTcpSocket('ipv4'),
  loop() {
    stdout.getStdout().blockingWriteAndFlush(encode('looping\n'));
    for (;;);
  },
  fetch: (authority) => [...chunksOf(get(authority))].map(decode).join(''),
  headers: (authority) =>
    get(authority)
      .headers()
      .entries()
      .map(([name]) => name.toLowerCase()),
};

function run(action, argument, request) {
  try {
    return String(actions[action](argument, request));
  } catch (error) {
    return `error: ${error.payload?.tag ?? error.payload ?? error.message}`;
  }
}

export const incomingHandler = {
  handle(request, outparam) {
    const [action, argument] = request.pathWithQuery().slice(1).split('?');
    if (action === 'trap') throw new Error('trap');
    if (action === 'silent') return;
    if (action === 'refuse') {
      ResponseOutparam.set(outparam, { tag: 'err', val: { tag: 'loop-detected' } });
      return;
    }
    const chunks = action in actions ? [encode(run(action, argument, request))] : chunksOf(request);
    const headers = ['a=1', 'b=2', 'c=3'].flatMap((value) => [
      ['set-cookie', encode(value)],
      ['x-list', encode(value)],
    ]);
    const response = new OutgoingResponse(Fields.fromList(headers));
    const body = action === 'empty' ? undefined : response.body();
    ResponseOutparam.set(outparam, { tag: 'ok', val: response });
    if (body === undefined) return;
    const stream = body.write();
    for (const chunk of chunks) stream.blockingWriteAndFlush(chunk);
    if (action === 'stall') actions.loop();
    if (action !== 'unfinished') OutgoingBody.finish(body, null);
  },
};
