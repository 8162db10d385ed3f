/** Throws on import if the runtime lacks a built-in. It checks no version numbers, so that Bun and Deno pass. */

/** The newest built-ins that the SDK calls. */
const FEATURES: Readonly<Record<string, boolean>> = {
  'Error.isError': 'isError' in Error,
  'Promise.withResolvers': 'withResolvers' in Promise,
};

const missing = Object.keys(FEATURES).filter((name) => !FEATURES[name]);
if (missing.length > 0)
  throw new Error(
    `Fulcrum needs ${missing.join(' and ')}, which this runtime lacks. Use the latest Node.js, Bun or Deno.`,
  );
