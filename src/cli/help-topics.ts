// The topics of the help, and its first screen. This file loads no command.

/** In the order of `orion help --all`. A command names the title of its topic in `usage.category`. */
export const topics = [
  { name: 'apps', title: 'Apps' },
  { name: 'inspection', title: 'Inspection' },
  { name: 'volumes', title: 'Volumes' },
  { name: 'cluster', title: 'Cluster' },
  { name: 'machine', title: 'This machine' },
  { name: 'access', title: 'Access' },
  { name: 'settings', title: 'Settings' },
  { name: 'jobs', title: 'Jobs' },
  { name: 'queues', title: 'Queues' },
  { name: 'federation', title: 'Federation' },
  { name: 'shell', title: 'Shell' },
] as const;

export type Topic = (typeof topics)[number];

export const topicNames: readonly string[] = topics.map(({ name }) => name);

/** It fits a terminal of 80 by 24, with the prompts around it. */
export const shortHelp = `Deploy:
  orion cluster init          Install the first machine (to try: orion dev)
  orion adopt                 Take over the Compose apps of this machine
  orion start compose.yaml    Deploy an app, or the changes of its file
  orion stop APP              Stop it until orion start APP
  orion restart APP           Restart it
  orion update APP            Try new images on a copy of its data, then update
  orion rollout undo APP      Undo its last change
Inspect:
  orion status                Show whether all is well, or else what to do
  orion get apps              List the apps
  orion why APP               Explain a failure
  orion logs APP -f           Follow its output
  orion ui                    Open the dashboard (in this terminal: orion tui)
Keep data:
  orion volume backup APP     Back up its data now (first: orion target add)
  orion volume restore APP    Bring back earlier data
  orion volume move APP NODE  Move it to another machine, with its data

More: orion COMMAND --help, orion help --all, or orion help TOPIC:
  ${topicNames.slice(0, 7).join(', ')},
  ${topicNames.slice(7).join(', ')}
`;
