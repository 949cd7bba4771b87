// Names the button or page of the dashboard that does the work of a command in a message.

/** By the words of a command. `%` stands for its object, and `+` for its options. */
const counterparts: Readonly<Record<string, string>> = {
  cancel: '“Cancel” on the page of %',
  'cert set': '“New certificate” under Network',
  'cluster recovery-sheet > sheet.txt': '“Get the recovery sheet” on the overview',
  'cluster status': 'the page “Cluster”',
  delete: '“Delete” on the page of %',
  describe: 'the page of %',
  events: 'the page “Events”',
  'get app': 'the page of app %',
  'get apps': 'the page “Apps”',
  'get certificates': 'the page “Certificates”',
  'get nodes': 'the page “Nodes”',
  'get updates': 'the page of the app',
  'get volumes': 'the page “Volumes”',
  'git resume': '“Resume” on the page of repository %',
  logs: 'the logs of %',
  'node cordon': '“Cordon” on the page of node %',
  'node drain': '“Drain” on the page of node %',
  'node label': '“Label”+ on the page of node %',
  'node uncordon': '“Uncordon” on the page of node %',
  restart: '“Restart” on the page of %',
  'rollout history': 'the history of %',
  'rollout promote': '“Promote canary” on the page of %',
  'rollout resume': '“Resume rollout” on the page of %',
  'rollout status': 'the page of %',
  'rollout undo': '“Undo”+ on the page of %',
  run: '“Run” on the page of job %',
  'secret set': '“New secret” under Settings',
  silence: '“Silence” on the page of alert %',
  start: '“Start” on the page of %',
  status: 'the overview',
  stop: '“Stop” on the page of %',
  'target add': '“Add a backup target” under Data',
  'target default': '“Schedule backups” under Data',
  top: 'the page “Usage”',
  update: '“Update”+ on the page of %',
  'volume backup': '“Back up” on the page of volume %',
  'volume copy': '“Copy” on the page of volume %',
  'volume failover': '“Fail over” on the page of volume %',
  'volume history': 'the timeline of volume %',
  'volume move': '“Move”+ on the page of volume %',
  'volume restore': '“Restore”+ in the timeline of volume %',
  why: 'the page of %',
};

/** Placeholders, and the options for which a page asks itself. */
const asked = / (?:[A-Z]+\b|-f\b|--(?:at|for) \S+|--check|--wait)/g;

/** The kind in `name`, as in `app/shop`, overrides `noun`. */
function objectText(noun: string | undefined, name: string | undefined): string {
  if (name === undefined) return `the ${noun ?? 'app'}`;
  return noun === undefined || name.includes('/') ? name : `${noun} ${name}`;
}

/** `command`: without `orion`. Undefined if the dashboard cannot do that, or not with these options. */
export function counterpartOf(command: string): string | undefined {
  // Without the name of a service or an app, it deploys the files of a directory.
  if (/^start(?! [a-z\d/-]+$)/.test(command)) return undefined;
  const [words, text] =
    Object.entries(counterparts).find(([one]) => `${command} `.startsWith(`${one} `)) ?? [];
  if (words === undefined || text === undefined) return undefined;
  const rest = command
    .replace(/^(delete|describe) (\w+) /, '$1 $2/')
    .slice(words.length)
    .replaceAll(asked, '');
  const [, name, options = ''] = /^(?: (\w\S*))?(.*)/.exec(rest) ?? [];
  const details = options
    .replace(/^ (?=[\w-]+$)(?!-)/, ' to ')
    .replace(/--to(-| )/, 'to ')
    .replace('--with-', 'with the ')
    .replace('--keep-data', 'without the data');
  if (details.includes(' -')) return undefined;
  return text
    .replace(/of (\w+)? ?%/, (_, noun?: string) => `of ${objectText(noun, name)}`)
    .replace('+', () => details);
}
