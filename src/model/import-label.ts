// Marks what `orion start` or a commit has imported from a file (src/project/detect/origin.ts). Loads without zod.

export const importLabel = 'imported-from';
