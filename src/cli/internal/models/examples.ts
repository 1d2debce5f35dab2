import { fileURLToPath } from "node:url"

/** Returns the path of a file in the folder examples of this package. This code runs in dist/cli. */
export const exampleFile = (name: string): string => fileURLToPath(new URL(`../../examples/${name}`, import.meta.url))
