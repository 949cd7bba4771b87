// A client of the database that inserts rows without a pause, and remembers which ones were acknowledged.

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../e2e/until.ts';
import { control, type Machine, spawnInNetwork } from './machine.ts';
import { postgresPrograms } from './supplies.ts';

export const databasePort = 5_432;

/** Between two inserts, and before a new connection, in milliseconds. */
const paceMs = 50;
const reconnectMs = 250;
/** The client gives up a connection that is silent for this long, in milliseconds. */
const silenceMs = 5_000;

const psql = ({ address }: Machine): readonly string[] => [
  `${postgresPrograms()}/psql`,
  '-XqAt',
  '--set=ON_ERROR_STOP=1',
  `host=${address} port=${databasePort} user=postgres sslmode=disable gssencmode=disable connect_timeout=5`,
];

export class Writer {
  readonly acknowledged: number[] = [];
  readonly #machine: Machine;
  #next = 0;
  #isRunning = false;
  #loop: Promise<void> | undefined;

  /** It connects to the published port of `machine`. */
  constructor(machine: Machine) {
    this.#machine = machine;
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

  #query(sql: string): Promise<string> {
    return control('lan', ...psql(this.#machine), '-c', sql);
  }

  async #insertUntilDisconnected(): Promise<void> {
    const client = spawnInNetwork(...psql(this.#machine));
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
      await sleep(paceMs);
      if (this.#isRunning) insert();
      else client.stdin.end();
    }
    await closed;
    clearTimeout(silence);
  }
}
