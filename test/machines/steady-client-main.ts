// A DNS client that never changes its source ports, like a VPN or a game: `steady-client-main.js ADDRESS...`
// It sends a query for TAG-ADDRESS.house.test to each address five times a second, and prints TAG-ADDRESS for each response.
// Each line of standard input sets the tag. Dots in the address become dashes.

import { createSocket } from 'node:dgram';
import { createInterface } from 'node:readline';

const header = Buffer.from('000101000001000000000000', 'hex');
const rest = Buffer.from('\x05house\x04test\0\0\x01\0\x01');

let tag = 'steady';
createInterface({ input: process.stdin }).on('line', (line) => (tag = line));

for (const address of process.argv.slice(2)) {
  const socket = createSocket('udp4');
  socket.on('error', () => {}); // The port is closed while the server restarts.
  socket.on('message', (response) => {
    const start = header.length + 1;
    process.stdout.write(`${response.toString('ascii', start, start + response.readUInt8(header.length))}\n`);
  });
  const query = (): void => {
    const label = `${tag}-${address.replaceAll('.', '-')}`;
    socket.send([header, Buffer.from([label.length]), label, rest]);
  };
  socket.connect(53, address, () => setInterval(query, 200));
}
