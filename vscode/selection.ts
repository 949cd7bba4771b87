// The known clusters, and the one that the trees, lenses and commands use.
//
// If the chosen cluster disappears, none is selected: falling back to another would redirect the next Apply.

import { dirname } from 'node:path';
import { EventEmitter, type ExtensionContext, RelativePattern, Uri, window, workspace } from 'vscode';
import { contextFileOf } from '../src/cli/connection/context-file.ts';
import { defaultDevDirectory } from '../src/cli/connection/find-peers.ts';
import { messageOf } from '../src/lib/errors.ts';
import { findTargets, type Target, targetById, type Targets } from './targets.ts';

const stateKey = 'cluster';

export class Selection {
  readonly #changed = new EventEmitter<void>();
  /** Also fires when addresses or credentials may have changed. */
  readonly onChange = this.#changed.event;
  /** Why the clusters could not be read. */
  problem: string | undefined;
  readonly #state: ExtensionContext['workspaceState'];
  #targets: Targets = { all: [], preferred: undefined };

  constructor({ workspaceState, subscriptions }: ExtensionContext) {
    this.#state = workspaceState;
    const reload = (): void => this.reload();
    const contextFiles = new RelativePattern(Uri.file(dirname(contextFileOf(process.env))), '*.{toml,json}');
    for (const pattern of [contextFiles, `**/${defaultDevDirectory}/dev.json`]) {
      const watcher = workspace.createFileSystemWatcher(pattern);
      subscriptions.push(
        watcher,
        watcher.onDidCreate(reload),
        watcher.onDidChange(reload),
        watcher.onDidDelete(reload),
      );
    }
    subscriptions.push(
      workspace.onDidGrantWorkspaceTrust(reload),
      workspace.onDidChangeWorkspaceFolders(reload),
      window.onDidChangeWindowState(reload), // watchers miss the target of a symbolic link
    );
    reload();
  }

  get all(): readonly Target[] {
    return this.#targets.all;
  }

  get current(): Target | undefined {
    const id = this.#state.get<string>(stateKey);
    return id === undefined ? this.#targets.preferred : targetById(this.all, id);
  }

  async select({ id }: Target): Promise<void> {
    await this.#state.update(stateKey, id);
    this.#changed.fire();
  }

  reload(): void {
    // The dev.json of an untrusted workspace could name any address.
    const folders = workspace.isTrusted ? (workspace.workspaceFolders ?? []) : [];
    try {
      this.#targets = findTargets(
        process.env,
        folders.map(({ uri }) => uri.fsPath),
      );
      this.problem = undefined;
    } catch (error) {
      this.#targets = { all: [], preferred: undefined };
      this.problem = messageOf(error);
    }
    this.#changed.fire();
  }
}
