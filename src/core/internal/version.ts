/** The version of the package. `npm run lint:package` compares it with that of package.json. */
export const version = "0.4.0"
