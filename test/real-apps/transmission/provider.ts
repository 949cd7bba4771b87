// The VPN provider of provider.yaml, on the user's computer: the keys and configurations of both ends, and the files of the web seed.

import { createHash, X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { computer } from '../../machines/fleet.ts';
import { run, share } from '../../machines/machine.ts';
import { sourceDirectory } from '../images/image.ts';
import { registryAddress } from '../images/registry.ts';

const home = join(share, 'provider');
const pieceBytes = 65_536;

/** Writes the configuration of its client to `clientDirectory`. */
export async function startProvider(clientDirectory: string): Promise<void> {
  const serverDirectory = join(home, 'vpn');
  const [server, client] = await Promise.all([makeKey(serverDirectory), makeKey(clientDirectory)]);
  const configure = (directory: string, lines: readonly string[]): void =>
    fs.writeFileSync(
      join(directory, 'vpn.conf'),
      ['dev tun', 'cert cert.pem', 'key key.pem', 'disable-dco', 'verb 3', ...lines, ''].join('\n'),
    );
  configure(serverDirectory, [
    'server 10.8.0.0 255.255.255.0',
    'topology subnet',
    'dh none',
    'keepalive 5 60',
    `peer-fingerprint ${client}`,
  ]);
  configure(clientDirectory, [
    'client',
    'nobind',
    `remote ${computer.address}`,
    'redirect-gateway def1',
    'route 10.77.0.0 255.255.255.0 net_gateway',
    `peer-fingerprint ${server}`,
  ]);
  fs.mkdirSync(join(home, 'files'));
  fs.copyFileSync(join(sourceDirectory, 'transmission/provider.yaml'), join(home, 'compose.yaml'));
  await computer.root(`cd /share/provider; REGISTRY=${registryAddress} /share/docker-compose up --wait`);
}

/** Returns the fingerprint of its certificate. */
async function makeKey(directory: string): Promise<string> {
  fs.mkdirSync(directory, { recursive: true });
  const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=vpn -out cert.pem -keyout key.pem';
  await run('openssl', request.split(' '), directory);
  return new X509Certificate(fs.readFileSync(join(directory, 'cert.pem'))).fingerprint256;
}

/** Offers the file only until `download` ends, so that Transmission cannot replace data that it loses later. */
export async function seed(
  name: string,
  content: string,
  download: (torrent: Buffer) => Promise<unknown>,
): Promise<void> {
  const file = join(home, 'files', name);
  fs.writeFileSync(file, content);
  try {
    await download(torrentOf(name, content));
  } finally {
    fs.rmSync(file);
  }
}

/** A private torrent without a tracker, in bencoding (BEP 3), with one web seed (BEP 19). */
function torrentOf(name: string, content: string): Buffer {
  const text = (value: string): string => `${value.length}:${value}`;
  let pieces = '';
  for (let at = 0; at < content.length; at += pieceBytes) {
    const piece = content.slice(at, at + pieceBytes);
    pieces += createHash('sha1').update(piece).digest('binary');
  }
  const info = `d6:lengthi${content.length}e4:name${text(name)}12:piece lengthi${pieceBytes}e6:pieces${text(pieces)}7:privatei1ee`;
  return Buffer.from(`d4:info${info}8:url-list${text(`http://10.8.0.1/${name}`)}e`, 'binary');
}
