// Writes of the host to a directory that orion has converted. Each row that the host's shell has appended must be in the app's volume,
// also if the app moves away and back meanwhile.

import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import { until } from '../e2e/until.ts';
import { Broken, type User } from './user.ts';

export const hostStories = ['stays', 'moves'] as const;

interface Converted {
  readonly app: string;
  /** Where its directory is. */
  readonly home: string;
  readonly directory: string;
  readonly volume: string;
}

const paceMs = 200;

export async function writeFromHost(
  user: User,
  { app, home, directory, volume }: Converted,
  story: string,
): Promise<void> {
  const { diary, homelab } = user;
  const written: number[] = [];
  const write = async (): Promise<boolean> => {
    const row = (diary.lastRow += 1);
    const isWritten = await present(homelab.shell, 'the machines have a shell').append(home, directory, row);
    if (isWritten) written.push(row);
    return isWritten;
  };
  const expectRows = async (when: string): Promise<void> => {
    const { rows } = await until(`${volume} can be read ${when}`, () => homelab.read('live', volume));
    const lost = written.filter((row) => !rows.includes(row));
    if (lost.length > 0)
      throw new Broken('writes', `${when}, ${volume} lacks the host's rows ${lost.join(' ')}`);
  };
  const expectWritable = async (when: string): Promise<void> => {
    if (!(await write())) throw new Broken('effect', `${when}, the host cannot write to ${directory}`);
    await expectRows(when);
  };
  const moveWhileWriting = async (to: string): Promise<void> => {
    const moved = new AbortController();
    const moving = user.orion(`volume move ${app} ${to}`).finally(() => moved.abort());
    while (!moved.signal.aborted) await write().then(() => sleep(paceMs));
    const { ok, text } = await moving;
    if (!ok) throw new Broken('effect', `the app does not move: ${text}`);
    await expectRows(`after the move to ${to}`);
  };

  await expectWritable('after the adoption');
  const other = homelab.machines.find((name) => name !== home);
  if (story === 'stays' || other === undefined) return;
  await moveWhileWriting(other);
  if (await write())
    throw new Broken('writes', `the host writes to ${directory} while the app is on ${other}`);
  await moveWhileWriting(home);
  await expectWritable('after its return');
}
