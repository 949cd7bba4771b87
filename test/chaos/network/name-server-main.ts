// The name server of a namespace network. Arguments: its own address, and the addresses by name as JSON.

import dns from 'dns-packet';
import { createSocket } from 'node:dgram';

const [address, table = '{}'] = process.argv.slice(2);
const addresses = JSON.parse(table) as Readonly<Record<string, string>>;

const socket = createSocket('udp4', (query, sender) => {
  const { id, questions = [] } = dns.decode(query);
  const answers = questions.flatMap(({ name, type }) => {
    const data = addresses[name];
    return type === 'A' && data !== undefined ? [{ type, name, data }] : [];
  });
  const flags = dns.AUTHORITATIVE_ANSWER | dns.RECURSION_AVAILABLE;
  socket.send(dns.encode({ type: 'response', id, flags, questions, answers }), sender.port, sender.address);
});
socket.bind(53, address);
