// The names of two settings, apart from their parsers, which the client must not load.

export const hostsSetting = 'orion-hosts';
export const middlewaresSetting = 'orion-middlewares';
