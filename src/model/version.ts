// The version of package.json (a test compares them), as a constant so that no file is read at start.

export const version = '0.6.0';
