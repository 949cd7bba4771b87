// The loads of the ports benchmark: iperf3 for streams and datagrams, and wrk against nginx for new connections.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TestImage } from '../../test/apps/images.ts';
import { programs } from '../../test/machines/engines.ts';

export const serverPorts = { iperf: 5_201, web: 8_080 } as const;
export type Server = keyof typeof serverPorts;

const files = {
  '/usr/local/bin/iperf3': '/usr/bin/iperf3',
  '/usr/local/bin/wrk': '/usr/bin/wrk',
  '/usr/local/bin/nginx': join(programs, 'nginx/usr/sbin/nginx'),
};

const nginxConfig = `daemon off; master_process off; user load; pid /tmp/pid; events {}
http { access_log off; server { listen ${serverPorts.web}; return 200 hello; } }`;

/** It has the servers and the clients. Its command is a `Server`, or `idle`. */
export const loadImage: TestImage = {
  isAvailable: Object.values(files).every((file) => existsSync(file)),
  user: { name: 'load', id: 1_000, home: '/tmp' },
  volumes: [],
  programs: files,
  entry: `case $1 in
iperf) exec iperf3 --server --version4 --port ${serverPorts.iperf} ;;
web) mkdir -p /var/lib/nginx; echo '${nginxConfig}' > /tmp/nginx.conf; exec nginx -e stderr -c /tmp/nginx.conf ;;
idle) exec sleep 1d ;;
esac`,
  config: ['ENV PATH=/usr/local/bin:/bin'],
};

export interface Load {
  /** With its unit. */
  readonly name: string;
  readonly server: Server;
  readonly command: (host: string, seconds: number) => string;
  /** Reads the rate from the output of the command. */
  readonly rateIn: (output: string) => number;
}

const datagramBytes = 1_200;

const iperf =
  (options: string): Load['command'] =>
  (host: string, seconds: number): string =>
    `iperf3 --json --version4 --connect-timeout 5000 -c ${host} -p ${serverPorts.iperf} -t ${seconds} ${options}`;

/** As the receiver has counted them. */
function bytesPerSecond(output: string): number {
  const { error, end } = JSON.parse(output) as {
    readonly error?: string;
    readonly end: { readonly sum_received: { readonly bytes: number; readonly seconds: number } };
  };
  if (error !== undefined) throw new Error(`iperf3: ${error}`);
  return end.sum_received.bytes / end.sum_received.seconds;
}

const megabitsIn = (output: string): number => (bytesPerSecond(output) * 8) / 1e6;

export const upload: Load = {
  name: 'TCP to the server, Mbit/s',
  server: 'iperf',
  command: iperf(''),
  rateIn: megabitsIn,
};

export const download: Load = { ...upload, name: 'TCP from the server, Mbit/s', command: iperf('--reverse') };

export const datagrams: Load = {
  name: 'UDP to the server, packets/s',
  server: 'iperf',
  command: iperf(`--udp --bitrate 0 --length ${datagramBytes}`),
  rateIn: (output: string): number => bytesPerSecond(output) / datagramBytes,
};

export const connections: Load = {
  name: 'new connections/s',
  server: 'web',
  command: (host: string, seconds: number): string =>
    `wrk -t 1 -c 16 -d ${seconds} -H 'Connection: close' http://${host}:${serverPorts.web}/`,
  rateIn(output: string): number {
    // The rate counts only the connections that got a response.
    const errors = /Socket errors.*/.exec(output)?.[0];
    if (errors !== undefined) process.stderr.write(`wrk: ${errors}\n`);
    const rate = Number(/Requests\/sec: +([\d.]+)/.exec(output)?.[1]);
    if (!(rate > 0) || output.includes('Non-2xx')) throw new Error(`wrk: ${output}`);
    return rate;
  },
};
