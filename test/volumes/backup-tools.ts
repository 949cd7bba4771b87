// restic in the version of this machine and in a current one, an S3 server and REST servers. `.ci/install` installs them.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { onTestFinished } from 'vitest';
import { builtPath } from '../../src/platform/helper-programs.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { freePorts } from '../e2e/ports.ts';
import { until } from '../e2e/until.ts';

function installed(program: string): string | undefined {
  const path = join(process.env['ORION_TEST_PROGRAMS'] ?? builtPath('../.orion/runtimes'), program);
  return existsSync(path) ? path : undefined;
}

export const systemRestic = findProgram('restic');
export const currentRestic = installed('restic/bin/restic');
export const rclone = installed('rclone/bin/rclone');
export const restServer = installed('rest-server/usr/bin/restic-rest-server');

export const accessKey = 'orion-tests';
export const secretKey = 'the-secret-key-of-s3';
export const s3Credentials = `AWS_ACCESS_KEY_ID=${accessKey}\nAWS_SECRET_ACCESS_KEY=${secretKey}\n`;

export interface S3Server {
  /** Of a bucket, as restic writes it. */
  readonly repository: string;
  /** Runs `work` while the server does not respond. */
  whileFrozen<Result>(work: () => Promise<Result>): Promise<Result>;
  stop(): Promise<void>;
}

export async function serveS3(): Promise<S3Server> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-s3-'));
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  mkdirSync(join(directory, 'backups'));
  const server = spawn(rclone ?? 'rclone', ['serve', 's3', '--config', '', '--addr', address, directory], {
    env: { RCLONE_AUTH_KEY: `"${accessKey},${secretKey}"` },
    stdio: 'ignore',
  });
  const exited = once(server, 'exit');
  await until('rclone listens', () => fetch(`http://${address}/`));
  return {
    repository: `s3:http://${address}/backups`,
    whileFrozen: (work) => {
      server.kill('SIGSTOP');
      return work().finally(() => server.kill('SIGCONT'));
    },
    stop: async () => {
      server.kill('SIGKILL');
      await exited;
      rmSync(directory, { recursive: true });
    },
  };
}

/** Returns the location of a server that refuses to remove backups. It ends with the test. */
export async function serveAppendOnly(directory: string): Promise<string> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = ['serve', 'restic', '--config', '', '--append-only', '--addr', address, directory];
  const server = spawn(rclone ?? 'rclone', args, { stdio: 'ignore' });
  onTestFinished(() => void server.kill('SIGKILL'));
  await until('rclone listens', () => fetch(`http://${address}/`));
  return `rest:http://${address}`;
}

/** Returns the location of restic's own REST server. It ends with the test. */
export async function serveRest(directory: string): Promise<string> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = ['--no-auth', '--listen', address, '--path', directory];
  const server = spawn(restServer ?? 'rest-server', args, { stdio: 'ignore' });
  onTestFinished(() => void server.kill('SIGKILL'));
  await until('rest-server listens', () => fetch(`http://${address}/`));
  return `rest:http://${address}`;
}

/** A proxy for a REST server, at which the data of `volume` waits until `open`. It ends with the test. */
export async function gateUploads(
  location: string,
  volume: string,
): Promise<{ repository: string; isReached: () => boolean; open: () => void }> {
  const waiting: (() => void)[] = [];
  let isOpen = false;
  const server = createServer((incoming, outgoing) => {
    const { method, headers, url = '' } = incoming;
    const forward = (): void => {
      const upstream = request(location.slice('rest:'.length) + url, { method, headers }, (response) =>
        response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
      );
      pipeline(
        incoming,
        upstream.on('error', () => outgoing.destroy()),
        () => {},
      );
    };
    if (!isOpen && method === 'POST' && url.startsWith(`/${volume}/data/`)) waiting.push(forward);
    else forward();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return {
    repository: `rest:http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    isReached: () => waiting.length > 0,
    open: () => {
      isOpen = true;
      for (const forward of waiting) forward();
    },
  };
}
