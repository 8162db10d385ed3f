/** The main file of jsonc-parser is a UMD module, whose `require` calls esbuild cannot follow. */
export const BUNDLE_ALIASES = { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' };
