// Finds the page with the release notes of an image in its labels. Its publisher chooses them, so only a plain web address passes.

import { releaseNotesSchema } from '../../src/model/services/update-schema.ts';

const keys = ['source', 'url', 'documentation']
  .map((key) => `org.opencontainers.image.${key}`)
  .concat('org.label-schema.vcs-url', 'org.label-schema.url');

/** Where these forges list the releases of a repository. Tags of images and of git differ too often for a link to one release. */
const releasePaths = new Map([
  ['github.com', 'releases'],
  ['codeberg.org', 'releases'],
  ['gitlab.com', '-/releases'],
]);

/** On another site, it is the page of the project. */
export function releaseNotesIn(labels: unknown): string | undefined {
  const urls = keys.flatMap((key) => {
    const { data } = releaseNotesSchema.safeParse(Reflect.get(Object(labels), key));
    return data !== undefined && URL.canParse(data) ? new URL(data) : [];
  });
  const [url] = urls;
  if (url === undefined) return undefined;
  const path = releasePaths.get(url.host);
  const repository = /^(\/[^/]+\/.+?)(\.git)?(\/(-|tree|blob|src|pkgs|packages|releases)(\/.*)?|\/)?$/.exec(
    url.pathname,
  )?.[1];
  const page = path === undefined || repository === undefined ? url.pathname : `${repository}/${path}`;
  return releaseNotesSchema.safeParse(url.origin + page).data;
}
