// The anonymous volumes of a Compose project: those of its file, and the VOLUMEs of its images. Only their containers know which volume of
// the engine has their data. Pure.
//
// The containers are those with the project's name, or else those of the only project that was started from the same file.

import type { DataFacts } from '../model/data-facts.ts';
import { imageVolumeNameOf } from '../model/services/image-volumes.ts';
import type { Leftovers } from '../model/volumes/conversion-schema.ts';
import type { ComposeService } from './compose/translate/storage.ts';
import { type Candidate, isConverted, isFree, type Row } from './protection.ts';

export interface AnonymousVolumes {
  readonly candidates: readonly Candidate[];
  /** The paths that start empty. */
  readonly rows: readonly Row[];
  /** Says of each of these paths whose data exists why it is not copied. */
  readonly stranded: readonly string[];
  /** The services of whose VOLUMEs the node knows nothing, because it has neither their image nor a container. */
  readonly unknown: readonly string[];
  /** By volume: the volume of the engine that its only container has now, also if it has been converted. */
  readonly sources: ReadonlyMap<string, string>;
}

interface Path extends Pick<Candidate, 'title' | 'volume' | 'fromImage'> {
  /** The volumes of the engine that its containers have there. */
  readonly sources: readonly string[];
  readonly canHaveVolume: boolean;
}

function pathsOf(service: ComposeService, found: Leftovers['services'][number] | undefined): readonly Path[] {
  const { title, name, targets, anonymous, hasOneReplica } = service;
  const volumes = found?.volumes ?? [];
  const imagePaths = found?.imagePaths ?? volumes.map(({ path }) => path);
  const ofImage = new Set(imagePaths.filter((path) => !targets.includes(path)));
  return [...anonymous.keys(), ...ofImage].map((path) => ({
    title: `${title}:${path}`,
    volume: anonymous.get(path) ?? imageVolumeNameOf(name, path),
    fromImage: ofImage.has(path) ? { service: name, path } : undefined,
    sources: [...new Set(volumes.filter((one) => one.path === path).map(({ volume }) => volume))],
    canHaveVolume: hasOneReplica || anonymous.has(path),
  }));
}

/** Why a path starts empty if no volume of the engine is known for it. */
export const whyNoSource = (leftovers: Leftovers | undefined): string =>
  leftovers === undefined
    ? 'the containers of Compose were not searched, which needs the role admin and a node that is up'
    : 'no container of Compose was found that has its data';

/** `leftovers`: undefined if no node was asked. */
export function anonymousVolumesOf(
  app: string,
  services: readonly ComposeService[],
  { leftovers, facts }: { readonly leftovers: Leftovers | undefined; readonly facts: DataFacts },
): AnonymousVolumes {
  const candidates: Candidate[] = [];
  const rows: Row[] = [];
  const stranded: string[] = [];
  const isInEngine = ({ fromImage }: Path): boolean =>
    facts.services.some(
      ({ name, imagePaths }) => name === fromImage?.service && imagePaths.includes(fromImage.path),
    );
  const whyEmpty = ({ sources, canHaveVolume }: Path): string | undefined => {
    const [source, ...others] = sources;
    if (source === undefined) return whyNoSource(leftovers);
    if (others.length > 0 || !canHaveVolume)
      return `it has several replicas; the engine keeps the data in ${sources.join(', ')}`;
    const holder =
      candidates.find((one) => one.source.kind === 'docker' && one.source.volume === source)?.volume ??
      facts.volumes.find(({ original }) => original?.engineVolume === source)?.name;
    return holder && `its data is in the volume ${holder}`;
  };
  const paths = services.flatMap((one, at) => pathsOf(one, leftovers?.services[at]));
  // With `volumes_from`, several services have one volume.
  for (const path of paths.filter(
    (one, at) => paths.findIndex(({ volume }) => volume === one.volume) === at,
  )) {
    const {
      title,
      volume,
      fromImage,
      sources: [source = ''],
    } = path;
    if (isInEngine(path) || isConverted(volume, facts)) continue;
    const isVolumeTaken = !isFree(volume, app, facts);
    const reason = whyEmpty(path);
    if (reason === undefined)
      candidates.push({
        title,
        volume,
        fromImage,
        source: { kind: 'docker', volume: source },
        isVolumeTaken,
        isAnonymous: true,
      });
    else if (!isVolumeTaken) {
      rows.push({ title, result: `starts empty: ${reason}` });
      if (source !== '') stranded.push(`${title} would start empty: ${reason}.`);
    }
  }
  const unknown = services.filter((_, at) => {
    const { imagePaths, volumes = [] } = leftovers?.services[at] ?? {};
    return imagePaths === undefined && volumes.length === 0;
  });
  const sources = new Map(
    paths.flatMap(({ volume, sources: [only, ...others] }) =>
      only === undefined || others.length > 0 ? [] : [[volume, only] as const],
    ),
  );
  return { candidates, rows, stranded, unknown: unknown.map(({ name }) => name), sources };
}
