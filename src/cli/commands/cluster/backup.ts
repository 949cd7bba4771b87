// `orion backup FILE`: writes the cluster's state at one index to a file.
//
// B1. The file appears only once it is complete and durable. A failed download leaves no file and keeps an
//     older backup of that name.

import { Option } from 'clipanion';
import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { type BackupHeader, readBackup } from '../../../protocol/backup.ts';
import { ClientCommand } from '../../orion-command.ts';

export class BackupCommand extends ClientCommand {
  static override paths = [['backup']];
  static override usage = {
    category: 'Cluster',
    description: 'Write the state of the cluster to a file for `orion restore`.',
    details:
      'Any peer can serve the backup while the cluster keeps running. It includes the files of services that the cluster distributes, but not their logs.',
    examples: [
      ['Write a nightly backup, one per weekday', '$0 backup /mnt/nas/orion-$(date +%u).backup --force'],
    ] as [string, string][],
  };

  file = Option.String({ name: 'FILE' });
  force = Option.Boolean('--force', false, { description: 'Replace an existing file' });

  protected override async run(): Promise<void> {
    if (!this.force && (await exists(this.file))) {
      throw new OrionError('USAGE', `${this.file} already exists: choose another file, or pass --force`);
    }
    const partial = `${this.file}.partial`;
    try {
      const { header, bytes } = await this.#download(partial);
      await rename(partial, this.file);
      await syncDirectory(dirname(this.file));
      this.print(
        `${this.file}: cluster ${header.name} at index ${header.index}, ${bytes} bytes, state ${header.hash}\n`,
      );
      if (header.lost !== undefined) {
        this.say(
          `It lacks the files of ${header.lost.length} version(s) of services, which no peer has: apply these services again.`,
        );
      }
    } catch (error) {
      await rm(partial, { force: true });
      throw error;
    }
  }

  /** Verifies the backup while downloading it. The file is durable when this resolves. */
  async #download(path: string): Promise<{ readonly header: BackupHeader; readonly bytes: number }> {
    const file = await open(path, 'w', 0o600).catch((error: unknown) => {
      throw new OrionError('USAGE', `${path} cannot be written: ${messageOf(error)}`);
    });
    try {
      let header: BackupHeader | undefined;
      let size = 0;
      const bytes = this.client().backup();
      async function* copied(): AsyncGenerator<Uint8Array, void, undefined> {
        for await (const piece of bytes) {
          await file.writeFile(piece);
          yield piece;
        }
      }
      for await (const part of readBackup(copied())) {
        if (part.kind === 'header') header = part.header;
        if (part.kind === 'end') size = part.bytes;
      }
      await file.sync();
      if (header === undefined) throw new OrionError('MALFORMED', 'The backup has no header.');
      return { header, bytes: size };
    } finally {
      await file.close();
    }
  }
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
