/** The version of the package. `node scripts/tarball.mjs` compares it with that of package.json. */
export const version = "0.10.0"
