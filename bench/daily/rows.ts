// What the daily benchmark times. The scripts are for Bash, with the variables and functions of shell.sh.
// Each row prepares its own data, and leaves the app `shop` running on the first machine.

export interface Row {
  /** Not timed. */
  readonly prepare?: string;
  readonly counterpart: string;
  readonly orion: string;
  /** Fails unless the work was done. The file `output` has what the command has printed. It may write the share that was done to `share`. */
  readonly check: string;
  /** It runs on the machine of the data, even with `--remote`. */
  readonly isLocal?: true;
  /** Each round begins with a new image under the app's tag, whose version is $RUN. */
  readonly needsImage?: true;
}

export type NamedRow = Row & { readonly name: string };

const tarInContainer = 'compose exec -T web busybox tar -C /data -c .';
const hasSmallFiles = 'mkdir out; tar -C out -xf output; diff -r small out/small';
/** The files are new, so a search for equal blocks would only slow rsync down. */
const mirror = 'rsync -a --whole-file --delete "$DATA/" "$OTHER::disk/mirror"';
const isMirrored = `either 'holds "$OTHER_DISK/mirror"' 'holds "$(dirname "$OTHER_DISK"/orion/agent/volumes/.copies/*/data/sum)"'`;

const inspect: Record<string, Row> = {
  apps: { counterpart: 'compose ps', orion: 'orion get apps', check: 'grep -q shop output' },
  // Its exit status is 1, since two machines survive no loss.
  status: { counterpart: 'compose ps', orion: 'orion status || [ $? = 1 ]', check: '[ -s output ]' },
  exec: {
    counterpart: 'compose exec -T web busybox echo hello',
    orion: 'orion exec shop-web -- busybox echo hello',
    check: 'grep -qx hello output',
  },
  logs: {
    counterpart: 'compose logs --tail 100 web',
    orion: 'orion logs shop-web',
    check: 'grep -q "line 100000 " output',
  },
  search: {
    counterpart: 'compose logs web | grep 77777',
    orion: 'orion logs shop-web --grep 77777',
    check: 'grep -q "line 77777 " output',
  },
};

const streams: Record<string, Row> = {
  'exec-out': {
    prepare: 'only large',
    counterpart: 'compose exec -T web cat /data/large',
    orion: 'orion exec shop-web -- cat /data/large',
    check: 'cmp large output',
  },
  'exec-in': {
    prepare: 'inputs; only',
    counterpart: 'compose exec -T web sh -c "cat > /data/large" < large',
    orion: 'orion exec -i shop-web -- sh -c "cat > /data/large" < large',
    check: 'cmp large "$DATA/large"',
  },
  'cp-in': {
    prepare: 'inputs; only',
    counterpart: 'compose cp large web:/data/large',
    orion: 'orion cp large shop-web:/data/large',
    check: 'cmp large "$DATA/large"',
  },
  'cp-out': {
    prepare: 'only large',
    counterpart: 'compose cp web:/data/large out',
    orion: 'orion cp shop-web:/data/large out',
    check: 'cmp large out',
  },
  'cp-files-in': {
    prepare: 'inputs; only',
    counterpart: 'compose cp small web:/data/',
    orion: 'orion cp small shop-web:/data/',
    check: 'diff -r small "$DATA/small"',
  },
  'cp-files-out': {
    prepare: 'only small',
    counterpart: 'compose cp web:/data/small out',
    orion: 'orion cp shop-web:/data/small out',
    check: 'diff -r small out',
  },
  export: {
    prepare: 'only small',
    counterpart: `${tarInContainer} | cat`,
    orion: 'orion volume export shop-data | cat',
    check: hasSmallFiles,
  },
  download: {
    prepare: 'only large',
    counterpart: 'compose exec -T web cat /data/large',
    orion: 'download path=large',
    check: 'cmp large output',
  },
  'download-files': {
    prepare: 'only small',
    counterpart: tarInContainer,
    orion: 'download format=tar',
    check: hasSmallFiles,
  },
  follow: {
    prepare: 'in_worker "busybox yes $(printf %099d 0) | busybox head -n 50000 > /lines"',
    counterpart: 'flood "${COMPOSE[@]}" logs --follow --tail 1 worker',
    orion: 'flood "${ORION[@]}" logs --follow --tail 1 shop-worker',
    check: 'awk -F: "{ print \\$1 / ($BURSTS * 50000) }" output > share; [ -s share ]',
  },
};

const copies: Record<string, Row> = {
  copy: {
    prepare: 'fill',
    counterpart: mirror,
    orion: 'orion volume copy shop-data',
    check: isMirrored,
    isLocal: true,
  },
  'copy-unchanged': {
    prepare: `[ -f "$DATA/sum" ] || fill; either '${mirror}' 'orion volume copy shop-data'`,
    counterpart: mirror,
    orion: 'orion volume copy shop-data',
    check: isMirrored,
    isLocal: true,
  },
  backup: {
    prepare: 'repository; fill; stored > stored',
    counterpart: 'back_up',
    orion: 'back_up',
    check: '(($(stored) - $(< stored) >= LARGE_BYTES + SMALL_BYTES / 2))',
    isLocal: true,
  },
  restore: {
    prepare: 'repository; cmp -s "$DATA/sum" backed-up || { fill; back_up; }; rm "$DATA/new/aaaaa"',
    counterpart: 'compose stop; rm -r "$DATA"/*; restic restore -q latest --target /; compose start',
    orion: 'orion volume restore shop-data --yes',
    check: 'up; holds "$DATA"',
    isLocal: true,
  },
  move: {
    prepare: 'fill; either "on_other compose create" true',
    counterpart: `send() { rsync -a --delete "$DATA/" "$OTHER::disk/$VOLUME"; }
      send; compose stop; send; on_other compose start; runs "$OTHER_DISK/$VOLUME"`,
    orion: 'orion volume move app/shop "$OTHER_NAME"; runs "$OTHER_DISK/$VOLUME"',
    check: `holds "$OTHER_DISK/$VOLUME"
      either 'on_other compose down --volumes' 'orion volume move app/shop "$HOME_NAME"'; up`,
    isLocal: true,
  },
};

const rollouts: Record<string, Row> = {
  unchanged: {
    prepare: 'only',
    counterpart: 'up',
    orion: 'up',
    // On Podman, Compose may start the container again.
    check: `either true '[ ! -e "$DATA/started" ]'`,
  },
  variable: {
    prepare: 'only; echo "THEME=$RUN" > "$STACK/.env"',
    counterpart: 'up; runs',
    orion: 'up --no-wait; runs',
    check: 'up; grep -q "theme $RUN$" "$DATA/started"',
  },
  restart: {
    prepare: 'only',
    counterpart: 'compose restart web; runs',
    orion: 'orion restart shop-web --no-wait; runs',
    check: 'up',
  },
  'stop-start': {
    prepare: 'only',
    counterpart: 'compose stop; compose start; runs',
    orion: 'orion stop app/shop --wait; orion start app/shop --no-wait; runs',
    check: 'up',
  },
  'first-start': {
    prepare: 'use "new$RUN"',
    counterpart: 'use "new$RUN"; up; runs',
    orion: 'use "new$RUN"; up --no-wait; runs "$DATA" "$OTHER_DISK/$VOLUME"',
    check: 'use "new$RUN"; up; remove',
  },
};

const keepData = 'compose stop; rm -rf "$HOME_DISK/kept"; cp -a "$DATA" "$HOME_DISK/kept"';
const update = `compose pull -q; ${keepData}; rm "$DATA/started"; up; runs`;

const versions: Record<string, Row> = {
  adopt: {
    prepare: 'use "old$RUN" compose; compose up -d; runs; fill',
    counterpart: `use "old$RUN"; ${keepData}; compose start; runs`,
    orion: 'use "old$RUN"; orion adopt --yes "$STACK"; runs',
    check: 'use "old$RUN"; holds "$DATA"; remove',
    isLocal: true,
  },
  update: {
    prepare: 'fill; touch "$DATA/started"',
    counterpart: update,
    orion: 'orion update app/shop --yes',
    check: 'runs; grep -q "^version $RUN " "$DATA/started"; holds "$DATA"',
    isLocal: true,
    needsImage: true,
  },
  undo: {
    prepare: `fill; touch "$DATA/started"
      either 'compose images -q web > earlier; ${update}' 'orion update app/shop --yes --no-trial'
      runs; rm "$DATA/started" "$DATA/new/aaaaa"`,
    counterpart: 'compose stop; rm -r "$DATA"; mv "$HOME_DISK/kept" "$DATA"; IMAGE=$(< earlier) up; runs',
    orion: 'orion rollout undo app/shop --with-data --yes',
    check: 'runs; grep -qv "^version $RUN " "$DATA/started"; holds "$DATA"; up',
    isLocal: true,
    needsImage: true,
  },
};

const all = Object.entries({ inspect, streams, copies, rollouts, versions }).flatMap(([group, rows]) =>
  Object.entries(rows).map(([name, row]) => Object.assign({ group, name }, row)),
);

/** `words` name rows or groups. Without any, it returns all. */
export function rowsNamed(words: readonly string[]): readonly NamedRow[] {
  const known = new Set(all.flatMap(({ group, name }) => [group, name]));
  if (words.some((word) => !known.has(word))) throw new Error(`choose among ${[...known].join(', ')}`);
  return all.filter(({ group, name }) => words.length === 0 || words.includes(group) || words.includes(name));
}
