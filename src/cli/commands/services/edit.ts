// `orion edit service|job NAME`: opens the object's manifest in an editor and applies the result.
//
// E1. No input is lost: a rejected manifest reopens with its errors as comments. If the user gives up or the
//     service has changed, the command prints the file that holds the text.
// E2. No concurrent change is overwritten: the spec must be as it was when it was opened (If-Match). Changes
//     of status alone, as in a crash loop, do not conflict.

import { Option } from 'clipanion';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { renderManifests } from '../../../model/manifest/manifest.ts';
import { splitShellWords } from '../../../model/manifest/shell-words.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { removeTree } from '../../../platform/fs/remove-tree.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { applyOver } from '../../../views/live/apply-over.ts';
import { parseTarget } from '../../kinds.ts';
import { Draft } from '../../project/draft.ts';
import { applyViews } from './apply.ts';
import { FollowCommand } from './follow-command.ts';
import { changedServices } from './trace-ids.ts';

/** Used if neither VISUAL nor EDITOR is set. */
const defaultEditor = 'vi';

export class EditCommand extends FollowCommand {
  static override paths = [['edit']];
  static override usage = {
    category: 'Apps',
    description: 'Change a service or job in an editor.',
    details:
      'Opens it as a manifest in VISUAL, EDITOR or vi, and applies it when the editor exits. An unchanged or empty file changes nothing. An invalid manifest opens again with its errors as comments. If another user has changed it meanwhile, nothing is applied, and your text stays in its file.',
    examples: [
      ['Edit a service', '$0 edit service hello'],
      ['Edit a job', '$0 edit job backup'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const { kind, name } = parseTarget(this.kind, this.name);
    if (kind.name !== 'Service' && kind.name !== 'Job') {
      throw new OrionError('USAGE', 'only services and jobs can be edited; for settings: orion setting set');
    }
    const client = this.client();
    if (name === undefined) throw new OrionError('USAGE', `name the ${kind.name.toLowerCase()} to edit`);
    const object = await client.get(kind.name === 'Job' ? 'jobs' : 'services', name);
    const directory = await mkdtemp(join(tmpdir(), 'orion-edit-'));
    const draft = new Draft(join(directory, `${name}.yaml`), object);
    let response: ApplyResponse | undefined;
    try {
      response = await this.#untilApplied(client, draft, object);
    } catch (error) {
      const left = await draft.text().catch(() => undefined); // undefined: unreadable, but still the user's
      if (left !== undefined && draft.isUntouched(left)) await removeTree(directory);
      else this.say(`nothing was changed; your text is kept in ${draft.file}`); // E1
      throw error;
    }
    await removeTree(directory);
    if (response === undefined) return this.say('nothing was changed');
    await this.show(response, applyViews);
    this.warn(response.warnings ?? []);
    await this.sayTraces(client, changedServices(response));
    if (this.follows && object.kind === 'Service') await this.follow(client, [name]);
  }

  /** Undefined when the editor left nothing to apply. */
  async #untilApplied(
    client: OrionClient,
    draft: Draft,
    object: Service | Job,
  ): Promise<ApplyResponse | undefined> {
    await draft.open();
    let refused: { readonly text: string; readonly error: OrionError } | undefined;
    for (;;) {
      await this.#openEditor(draft.file);
      const text = await draft.text();
      if (draft.isUntouched(text)) return undefined;
      if (text === refused?.text) throw refused.error; // Saved unchanged: the user has given up.
      try {
        const body = renderManifests([draft.parse(text)]);
        const response = await applyOver(client, object, (ifMatch) =>
          client.apply(body, { format: 'json', ifMatch }),
        ); // E2
        if (response === undefined) throw overtaken(object);
        return response;
      } catch (error) {
        if (!isOrionError(error, 'MALFORMED', 'INVALID', 'TOO_LARGE')) throw error;
        refused = { text, error };
        await draft.complain(text, error);
      }
    }
  }

  /** Resolves when the editor exits. Throws `USAGE` if it is missing or fails. */
  async #openEditor(file: string): Promise<void> {
    const { env } = this.context;
    const editor = env['VISUAL'] || env['EDITOR'] || defaultEditor;
    const split = splitShellWords(editor);
    const [program, ...args] = split.kind === 'words' ? split.words : [];
    if (program === undefined) throw new OrionError('USAGE', `the editor "${editor}" is not a valid command`);
    process.on('SIGINT', leaveToEditor);
    const child = spawn(program, [...args, file], { stdio: 'inherit' });
    const [code] = await once(child, 'exit')
      .finally(() => process.off('SIGINT', leaveToEditor))
      .catch((error: unknown) => {
        throw new OrionError(
          'USAGE',
          `the editor "${editor}" does not start (${messageOf(error)}): set EDITOR`,
        );
      });
    if (code !== 0) throw new OrionError('USAGE', `the editor "${editor}" failed: nothing was applied`);
  }
}

function overtaken({ kind, metadata: { name } }: Service | Job): OrionError {
  const noun = kind.toLowerCase();
  return new OrionError(
    'PRECONDITION_FAILED',
    `${noun}/${name} was changed by another client while you edited it: open the current version (orion edit ${noun} ${name}), and repeat your changes`,
  );
}

/** Ctrl-C reaches the whole process group; while the editor runs, only the editor handles it. */
function leaveToEditor(): void {
  // Registering a listener disables the default exit.
}
