// A client of PostgreSQL that inserts rows without a pause, and remembers which ones were acknowledged.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { until } from '../e2e/until.ts';
import { postgresPrograms } from '../machines/supplies.ts';

/** Before a new connection, in milliseconds. */
const reconnectMs = 250;
/** The client gives up a connection that is silent for this long, in milliseconds. */
const silenceMs = 5_000;

export interface WriterOptions {
  /** psql's connection string. */
  readonly connection: string;
  /** A command that runs psql elsewhere. */
  readonly prefix?: readonly string[];
  /** Between two inserts. */
  readonly paceMs: number;
}

export class Writer {
  readonly acknowledged: number[] = [];
  readonly #program: string;
  readonly #args: readonly string[];
  readonly #paceMs: number;
  #next = 0;
  #isRunning = false;
  #loop: Promise<void> | undefined;

  constructor({ connection, prefix = [], paceMs }: WriterOptions) {
    const [program, ...args] = [...prefix, `${postgresPrograms()}/psql`];
    const options = 'sslmode=disable gssencmode=disable connect_timeout=5';
    this.#program = program;
    this.#args = [...args, '-XqAt', '--set=ON_ERROR_STOP=1', `${connection} ${options}`];
    this.#paceMs = paceMs;
  }

  async start(): Promise<void> {
    await until('the table is created', () =>
      this.#query('create table if not exists rows (id int primary key)'),
    );
    this.#isRunning = true;
    this.#loop = (async () => {
      while (this.#isRunning) {
        await this.#insertUntilDisconnected();
        await sleep(reconnectMs);
      }
    })();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  /** Waits for further rows, then throws if an acknowledged one is missing. */
  async assertNothingLost(): Promise<void> {
    const count = this.acknowledged.length;
    await until('the database takes inserts', () => this.acknowledged.length >= count + 3);
    const expected = [...this.acknowledged];
    const stored = new Set(
      (await until('the rows are read', () => this.#query('select id from rows'))).split('\n'),
    );
    const lost = expected.filter((id) => !stored.has(String(id)));
    if (lost.length > 0) throw new Error(`${lost.length} of ${expected.length} acknowledged rows are lost`);
  }

  async #query(sql: string): Promise<string> {
    const limits = { timeout: 60_000, maxBuffer: 64 * 1024 ** 2 };
    return (await promisify(execFile)(this.#program, [...this.#args, '-c', sql], limits)).stdout;
  }

  async #insertUntilDisconnected(): Promise<void> {
    const client = spawn(this.#program, this.#args);
    const closed = once(client, 'close');
    const silence = setTimeout(() => client.kill('SIGKILL'), silenceMs);
    client.stdin.on('error', () => undefined); // It has exited, which ends its output.
    client.stderr.resume();
    const insert = (): unknown =>
      client.stdin.write(`insert into rows values (${this.#next++}) returning id;\n`);
    insert();
    // psql prints the id only after the commit.
    for await (const line of createInterface({ input: client.stdout })) {
      this.acknowledged.push(Number(line));
      silence.refresh();
      await sleep(this.#paceMs);
      if (this.#isRunning) insert();
      else client.stdin.end();
    }
    await closed;
    clearTimeout(silence);
  }
}
