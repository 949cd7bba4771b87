// The names of manifest files.

/** The manifest of a project, in order of precedence. */
export const manifestNames: readonly string[] = ['orion.yaml', 'orion.yml', 'orion.json', 'orion.toml'];

/** The files of a directory that may be manifests. Other TOML files, such as Cargo.toml, belong to other tools. */
export const manifestFile = /(?:\.ya?ml|\.json|(?:^|\.)orion\.toml)$/i;
