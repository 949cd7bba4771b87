// `orion volume restore`: replaces the data of a volume or an app with an entry of its history.

import { Option } from 'clipanion';
import type { WaitOptions } from '../../../client/volume.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import type { PathRestore } from '../../../model/volumes/files-schema.ts';
import type { AppRestoreBody, HistoryEntry, Moment } from '../../../model/volumes/history-schema.ts';
import { assertWhole, chooseEntry, latestIncludedMs } from '../../../model/volumes/history.ts';
import { chooseMoments, hasReachableCopy, firstEntryOf } from '../../../model/volumes/moments.ts';
import { hasOwnBackup, isCache } from '../../../model/volumes/policy.ts';
import {
  otherProgramsOf,
  type VersionChoice,
  versionChoiceRequired,
} from '../../../model/volumes/version-choice.ts';
import {
  asEntry,
  describeEntry,
  effectsOf,
  fateOf,
  hasOtherVersion,
  keptText,
  namesIn,
  versionChanges,
  versionWarnings,
} from '../../../views/explain/history-text.ts';
import { progressText } from '../../../views/explain/volume-text.ts';
import { pick } from '../../confirm.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { LiveLines, progressSteps } from '../../output/live-lines.ts';
import type { AppVolumes } from './app-volumes.ts';
import { findData, timeOrId } from './entries.ts';
import { VolumeOrAppCommand } from './volume-command.ts';

/** After this time, the command says what it waits for. */
const silenceMs = 2_000;

export class VolumeRestoreCommand extends VolumeOrAppCommand {
  static override paths = [['volume', 'restore']];
  static override usage = {
    category: 'Volumes',
    description: 'Replace the data of a volume or an app with earlier data.',
    details:
      'Restores the newest backup by default. --at takes an ID from `volume history`, or selects the newest entry at or before an age (`2h`) or a time (`14:30`, `2026-01-31 14:30`). The services of the volume restart, and the replaced data stays in the history. All volumes of an app are replaced at once, from one moment. If that moment omits a volume that has no `backup` and is not a cache, the restore needs a confirmation or --yes. If another image ran on the data, it needs --with-version or --keep-version, or asks on a terminal. On a terminal it asks for confirmation, except with --as or --path. With --path, the services keep running, files that were added since stay, and only the replaced files are kept.',
    examples: [
      ['Restore the newest backup', '$0 volume restore db'],
      ['Restore all volumes of an app', '$0 volume restore app/photos'],
      ['Also go back to the version that ran on them', '$0 volume restore app/photos --with-version'],
      ["Put yesterday's data into a new volume", '$0 volume restore db --at 1d --as db-old'],
      ['Get one directory back', '$0 volume restore photos ./library --at 1d --path 2026/rome'],
    ] as [string, string][],
  };

  at = Option.String('--at', { description: 'An ID from the history, an age or a time' });
  as = Option.String('--as', { description: 'Restore into a new volume with this name' });
  only = Option.String('--path', { description: 'Restore only this file or directory; needs --at' });
  withVersion = Option.Boolean('--with-version', false, {
    description: 'Also restore the images, files and values that ran on the data',
  });
  keepVersion = Option.Boolean('--keep-version', false, {
    description: 'Start the current images on the restored data',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override run(): Promise<void> {
    if (this.withVersion && (this.as ?? this.only) !== undefined)
      throw new OrionError('USAGE', '--with-version cannot be combined with --as or --path');
    if (this.withVersion && this.keepVersion)
      throw new OrionError('USAGE', '--with-version cannot be combined with --keep-version');
    return this.only === undefined ? super.run() : this.#restorePath(this.only);
  }

  async #restorePath(path: string): Promise<void> {
    if (this.as !== undefined)
      throw new OrionError(
        'USAGE',
        '--path cannot be combined with --as: `orion volume export --path` saves a file elsewhere',
      );
    const { name, at } = await findData(this.client(), this.word, this.at);
    if (at === undefined)
      throw new OrionError('USAGE', `--path needs --at: \`orion volume history ${name}\` lists the entries`);
    const { stderr } = this.context;
    const volume = objectName('volume', name);
    const lines = new LiveLines(stderr);
    const onStart = (entry: HistoryEntry): void => this.say(`restoring ${path} from ${describeEntry(entry)}`);
    const onProgress = ({ doneBytes }: PathRestore): void => {
      const text = progressText({ activity: 'restoring', doneBytes }, progressSteps(stderr));
      lines.show([{ key: name, text: this.named(`${volume}: ${text}`) }]);
    };
    const result = await this.watch(
      ({ signal, onOutage }) =>
        this.client()
          .volume(name)
          .restorePath({ at, path, signal, onOutage, onStart, onProgress })
          .finally(() => lines.show([])),
      name,
    );
    if (result === undefined) return;
    const { files, kept } = result;
    const outcome = files === 0 ? 'no file differs' : `${files} ${files === 1 ? 'file' : 'files'} restored`;
    await this.show(
      { volume: name, path, ...result },
      { table: () => `${volume}: ${outcome}\n`, names: () => [volume] },
    );
    if (kept !== undefined)
      this.say(
        `The replaced files are kept for at least 7 days. The same command with --at ${kept} brings them back.`,
      );
  }

  protected override async runOnVolume(): Promise<void> {
    const { name, as } = this;
    const wanted = this.at === undefined ? undefined : timeOrId(this.at);
    const asks = as === undefined && !this.yes && isTerminal(this.context.stdin);
    const at = asks ? await this.#confirmed(wanted) : wanted;
    const mayChoose = as === undefined && !asks && isTerminal(this.context.stdin) && !this.#hasChosen;
    if (mayChoose)
      await this.#choose([
        chooseEntry(name, (await this.#historyOf(this.client().volume(name))).entries, at),
      ]);
    const onListed = this.#sayIfSlow();
    const onStart = (entry: HistoryEntry): void => {
      onListed();
      if (!asks && as === undefined) this.#sayVersion(entry);
      this.say(`restoring ${describeEntry(entry)}`);
    };
    const group = as === undefined ? (await this.#statusOf(name))?.groupedWith : undefined;
    const restored = await this.watch((options) =>
      this.client()
        .volume(name)
        .restore({ at, as, ...this.#choice, onStart, ...options })
        .finally(onListed),
    );
    if (restored === undefined) return;
    await this.report(restored, `restored on ${restored.status.node}`);
    await this.#sayLeftBehind(group ?? [], restored);
  }

  /** A target may be far away, or asleep. The caller calls the result once the backups are listed. */
  #sayIfSlow(): () => void {
    const timer = setTimeout(() => this.say('listing the backups'), silenceMs).unref();
    return () => clearTimeout(timer);
  }

  #historyOf<History>(client: { history(): Promise<History> }): Promise<History> {
    return client.history().finally(this.#sayIfSlow());
  }

  /** The other volumes of a group cannot follow if their node is down. */
  async #sayLeftBehind(group: readonly string[], { status: { node } }: Volume): Promise<void> {
    for (const name of group) {
      const other = await this.#statusOf(name);
      if (other?.phase !== 'ready' || other.node === node) continue;
      this.say(
        `warning: the app waits for the volume ${name}, which is still on ${other.node}: restore it, fail it over, or run \`orion volume move ${name} ${node}\` once that node is back`,
      );
    }
  }

  /** Only for a warning, so a failure is no error. */
  async #statusOf(name: string): Promise<Volume['status'] | undefined> {
    const volume = await this.client()
      .get('volumes', name)
      .catch(() => undefined);
    return volume?.status;
  }

  get #hasChosen(): boolean {
    return this.withVersion || this.keepVersion;
  }

  get #choice(): VersionChoice {
    return { withVersion: this.withVersion || undefined, keepVersion: this.keepVersion || undefined };
  }

  /** Sets one of the two options if another program ran on `entries`. Throws CHOICE_REQUIRED without a terminal. */
  async #choose(entries: readonly HistoryEntry[]): Promise<void> {
    const differences = otherProgramsOf(entries);
    if (differences.length === 0 || this.#hasChosen) return;
    if (!isTerminal(this.context.stdin)) throw versionChoiceRequired(differences);
    this.withVersion = await pick(this.context, `${differences.join('; ')}.`, [
      ['also restore that version (--with-version)', true],
      ['start the current version on that data, which it may migrate (--keep-version)', false],
    ]);
    this.keepVersion = !this.withVersion;
  }

  /** Names the differences between the current version and that of `entry`. */
  #sayVersion(entry: HistoryEntry): void {
    const { withVersion } = this;
    if (withVersion && entry.version === undefined) return; // The leader refuses it, or finds its record.
    for (const change of withVersion ? versionChanges(entry) : [])
      this.say(`restoring the version: ${change}`);
    for (const warning of versionWarnings(entry, withVersion)) this.say(`warning: ${warning}`);
    if (entry.version === undefined) this.say('version unknown: the current one will start on this data');
    else if (!this.#hasChosen && hasOtherVersion(entry))
      this.say('The current version will start on this data. --with-version restores both.');
  }

  /** Returns `at` for exactly the entry that the user has confirmed. */
  async #confirmed(at: string | undefined): Promise<string | undefined> {
    const { name } = this;
    const { usedBy, node, failover } = (await this.client().get('volumes', name)).status;
    const { entries, warnings } = await this.#historyOf(this.client().volume(name));
    for (const warning of warnings) this.say(`warning: ${warning}`);
    const entry = chooseEntry(name, entries, at);
    assertWhole(name, entry);
    await this.#choose([entry]);
    this.#sayVersion(entry);
    const emptied = new Set(failover?.emptied.filter((one) => one !== name));
    const volumes = emptied.size === 0 ? [] : (await this.client().listAll('volumes')).items;
    const caches = volumes
      .filter(isCache)
      .map(({ metadata }) => metadata.name)
      .filter((one) => emptied.has(one));
    const effects = [
      `this replaces the volume ${name} with ${describeEntry(entry)}`,
      ...(entry.kind === 'backup' || entry.node === node ? [] : [`moves it to ${entry.node}`]),
      ...(usedBy.length === 0 ? [] : [`restarts ${usedBy.join(', ')}`]),
      ...(caches.length === 0 ? [] : [`starts ${caches.join(', ')} empty`]),
    ];
    this.say(keptText);
    await this.confirm(effects.join(', and '));
    return at === undefined ? undefined : entry.id; // The leader verifies that the newest backup is a safe default.
  }

  protected override async runOnApp(app: AppVolumes): Promise<void> {
    if (this.as !== undefined)
      throw new OrionError(
        'USAGE',
        `--as takes one volume, not an app: \`orion volume history ${app.volumes[0]?.metadata.name}\` lists the entries of one`,
      );
    const client = this.client().appVolumes(app.name);
    const requests = await this.#requestsFor(app);
    const onStart = ({ moment }: { readonly moment: Moment }): void =>
      this.say(`restoring ${namesIn(moment)} to ${describeEntry(asEntry(moment))}`);
    const work = async (options: WaitOptions): Promise<readonly Volume[]> => {
      const restored: Volume[] = [];
      for (const request of requests)
        restored.push(...(await client.restore({ ...request, ...options, onStart })));
      return restored;
    };
    await this.followApp(app, work, ({ status }) => `restored on ${status.node}`);
    this.sayLeftOut(app, 'is not restored, and keeps its present files');
  }

  /** One request for each group, for exactly the moment that the user has confirmed. Throws before any if one has no moment. */
  async #requestsFor({ name, volumes }: AppVolumes): Promise<readonly AppRestoreBody[]> {
    const at = this.at === undefined ? undefined : timeOrId(this.at);
    const history = await this.#historyOf(this.client().appVolumes(name));
    for (const warning of history.warnings) this.say(`warning: ${warning}`);
    for (const { metadata } of volumes.filter((one) => !history.groups.flat().includes(one.metadata.name)))
      this.say(
        `note: others write to ${metadata.name}, so only \`orion volume restore ${metadata.name}\` restores it`,
      );
    const caches = new Set(volumes.filter(isCache).map(({ metadata }) => metadata.name));
    const kept = history.groups.filter((group) => group.some((one) => !caches.has(one)));
    const backedUp = new Set(
      history.moments
        .filter((one) => firstEntryOf(one).kind === 'backup')
        .flatMap(({ entries }) => Object.keys(entries))
        .concat(volumes.flatMap((one) => (hasOwnBackup(one) ? one.metadata.name : []))),
    );
    const needed = kept.filter((group) => at !== undefined || group.some((one) => backedUp.has(one)));
    const skipped = kept.filter((group) => !needed.includes(group)).flat();
    const moments = chooseMoments(
      name,
      { ...history, groups: needed.length > 0 ? needed : history.groups },
      at,
    );
    if (this.yes && (at === undefined || latestIncludedMs(at) !== undefined))
      for (const moment of moments) assertNoneLeftOut(name, moment, backedUp);
    if (needed.length > 1)
      this.say(
        `app/${name} lacks \`together: true\`, so only the volumes that a service ties together share a moment.`,
      );
    await this.#choose(moments.map(asEntry));
    const unknown = moments.find((one) => this.withVersion && asEntry(one).version === undefined);
    if (unknown !== undefined && moments.length > 1)
      throw new OrionError(
        'CONFLICT',
        `the version of ${unknown.id} is unknown: restore with --keep-version`,
      );
    for (const moment of moments) this.#sayVersion(asEntry(moment));
    const asks = !this.yes && isTerminal(this.context.stdin);
    const lacking = new Set([
      ...skipped,
      ...moments.flatMap(({ isPartial, lacks }) => (isPartial ? lacks : [])),
    ]);
    const unsaved = volumes.filter((one) => lacking.has(one.metadata.name) && !isCache(one));
    const nodes = unsaved.length === 0 ? [] : (await this.client().listAll('nodes')).items;
    for (const one of unsaved) {
      const { name: volume } = one.metadata;
      const own = history.moments.flatMap(({ entries }) => entries[volume] ?? []);
      const fate = fateOf(one, hasReachableCopy(own, nodes), skipped.includes(volume));
      this.say(`warning: ${volume} has no backup of that time, and is not restored: ${fate}`);
    }
    if (asks || (!this.yes && unsaved.length > 0)) {
      this.say(keptText);
      await this.confirm(`this ${moments.flatMap((one) => effectsOf(one, volumes)).join(', and ')}`);
    }
    // The leader verifies that the newest backup is a safe default, and refuses a time while it cannot list the backups.
    return Array.from(moments, ({ id, entries, isPartial }) => ({
      partial: isPartial,
      ...this.#choice,
      at: asks && at !== undefined ? id : at,
      group: Object.keys(entries)[0],
    }));
  }
}

/** Without a question, only a moment that the user has named may leave out a volume that has backups, or should have some. */
function assertNoneLeftOut(
  app: string,
  { id, isPartial, lacks }: Moment,
  backedUp: ReadonlySet<string>,
): void {
  const missing = lacks.filter((one) => backedUp.has(one));
  if (isPartial && missing.length > 0)
    throw new OrionError(
      'CONFLICT',
      `the backup ${id} lacks ${missing.join(', ')}: \`orion volume restore app/${app} --at ${id}\` restores the other volumes, which may then not match`,
    );
}
