// A server that names its client and itself over TCP and UDP, and its clients. A target is PROTOCOL:HOST:PORT[:BYTES].
//
//   serve PORT...       a port may be the name of a variable; prints its id when it listens
//   ask TARGET...       prints the address that each server has seen, or `-`
//   who TARGET          prints the id of the server
//   repeat TARGET       keeps its UDP port, and prints each response
//   hold TARGET         keeps a connection open, and prints each line. A server that stops says `bye` a little later.

import { randomUUID } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';

const [verb, ...words] = process.argv.slice(2);
const patienceMs = 2_000;

const parse = (target) => {
  const [protocol, host, port, bytes = 0] = target.split(':');
  return { protocol, host, port: Number(port), bytes: Number(bytes) };
};

async function serve() {
  const id = randomUUID();
  const held = new Set();
  for (const port of words.map((word) => Number(process.env[word] ?? word))) {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.once('data', (request) => {
        const line = `${socket.remoteAddress} ${id} `;
        if (String(request) === 'hold') held.add(socket);
        if (held.has(socket)) socket.write(`${line}\n`);
        else socket.end(line.padEnd(Number(request)));
      });
    });
    const socket = createSocket('udp4').on('message', ({ length }, from) =>
      socket.send(`${from.address} ${id} `.padEnd(length), from.port, from.address),
    );
    await Promise.all([
      once(server.listen(port, '0.0.0.0'), 'listening'),
      once(socket.bind(port), 'listening'),
    ]);
  }
  setInterval(() => {}, 60_000);
  process.on('SIGTERM', () => {
    if (held.size === 0) process.exit();
    // The client's answer shows that its packets still arrive.
    for (const socket of held) socket.write('?');
    for (const socket of held) socket.once('data', () => socket.end('bye\n', () => held.delete(socket)));
    setInterval(() => held.size === 0 && process.exit(), 100);
  });
  console.log(id);
}

function ask(target) {
  const { protocol, host, port, bytes } = parse(target);
  const response = new Promise((resolve) => {
    if (protocol === 'tcp') {
      const socket = connect(port, host);
      socket.write(String(bytes));
      text(socket).then(resolve, () => resolve(''));
    } else {
      const socket = createSocket('udp4').on('error', () => resolve(''));
      socket.on('message', (datagram) => resolve(String(datagram)));
      socket.connect(port, host, () => socket.send(Buffer.alloc(bytes || 1)));
    }
    setTimeout(() => resolve(''), patienceMs);
  });
  return response.then((all) => (all === '' || all.length < bytes ? ['-', '-'] : all.split(' ')));
}

if (verb === 'serve') await serve();
else if (verb === 'repeat') {
  const { host, port } = parse(words[0]);
  const socket = createSocket('udp4').on('error', () => {});
  socket.on('message', (datagram) => console.log(String(datagram)));
  socket.connect(port, host, () => setInterval(() => socket.send('.'), 50));
} else if (verb === 'hold') {
  const { host, port } = parse(words[0]);
  const socket = connect(port, host).on('error', ({ code }) => console.log(code));
  socket.on('data', (chunk) => (String(chunk) === '?' ? socket.write('!') : process.stdout.write(chunk)));
  socket.write('hold');
} else {
  for (const fields of await Promise.all(words.map(ask))) console.log(fields[verb === 'who' ? 1 : 0]);
  process.exit();
}
