// Snippets for YAML manifests. They are completions, since snippets from package.json would appear in every YAML file.

export interface Snippet {
  readonly label: string;
  readonly description: string;
  /** `document`: at the start of a line. `jobs`: as items of that list. */
  readonly place: 'document' | 'jobs';
  /** In VS Code's snippet syntax. */
  readonly body: string;
}

const header = `apiVersion: orion/v1
kind: Config
metadata:
  name: \${1:app}
spec:`;

export const snippets: readonly Snippet[] = [
  {
    label: 'orion-service',
    description: 'A manifest with a web service',
    place: 'document',
    body: `${header}
  services:
    - name: \${2:web}
      source: .
      command: \${3:node server.js}
      ports:
        - name: http
`,
  },
  {
    label: 'orion-pipeline',
    description: 'A manifest with a scheduled job, and a job that reads its output',
    place: 'document',
    body: `${header}
  jobs:
    - name: \${2:extract}
      schedule: '\${3:0 3 * * *}'
      source: .
      command: [sh, -c, '\${4:date} > "\\$ORION_OUTPUT"']
    - name: \${5:load}
      after: [\${2:extract}] # its output is this job's standard input
      source: .
      command: \${6:cat}
`,
  },
  {
    label: 'orion-step',
    description: 'A job that reads the output of another, and passes on its own',
    place: 'jobs',
    body: `- name: \${1:transform}
  after: [\${2:extract}]
  source: .
  command: [sh, -c, '\${3:sort} > "\\$ORION_OUTPUT"']`,
  },
  {
    label: 'orion-fan-in',
    description: 'A job that reads the outputs of several others',
    place: 'jobs',
    body: `- name: \${1:report}
  after: [\${2:extract}, \${3:load}] # standard input is a JSON object by job name
  source: .
  command: \${4:cat}`,
  },
];
