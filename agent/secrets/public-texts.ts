// Lists the names and phrases that the reports about a replica have anyway, whatever its secrets are (M4 in mask.ts).

import { parseImageName } from '../../src/model/services/image-name.ts';
import { lastLinesHeading } from '../../src/model/services/replica.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

/** Other programs parse these. */
const phrases = [lastLinesHeading, 'exited with code', 'it waits for its image', 'it waits for its files'];

/** A name may equal a secret, so it also comes with the word that precedes it in the agent's sentences. */
const named = (noun: string, names: readonly string[]): readonly string[] =>
  names.flatMap((name) => [name, `${noun} ${name}`]);

export function publicTextsOf({
  assignmentId,
  service,
  dependencies = [],
  workload,
}: Assigned): readonly string[] {
  const { image, volumes = [], mounts = [], usedSecrets } = workload;
  const volumeNames = volumes.map(({ volume }) => volume);
  return [
    ...phrases,
    assignmentId,
    ...named('service', [service, ...dependencies]),
    ...named('volume', volumeNames),
    ...named('image', image === undefined ? [] : spellingsOf(image)),
    ...[...volumes, ...mounts].flatMap(({ target }) => target ?? []),
    ...mounts.map(({ source }) => source),
    ...Object.keys(usedSecrets?.versions ?? {}),
  ];
}

/** Engines and registries name an image with or without its host and its tag. */
function spellingsOf(image: string): readonly string[] {
  const { name } = parseImageName(image);
  return [image, name, name.includes('/') ? name.slice(name.indexOf('/') + 1) : `library/${name}`];
}
