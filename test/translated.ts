import { fileURLToPath } from "node:url"
import type { Plugin } from "vitest/config"
import { codeForEffect3 } from "../scripts/package/effect3.mjs"

/** The examples, and the folders into which tests copy examples and the code of pages. */
const folders = ["examples", "build/guide", "build/planted", "build/shown"]
  .map((folder) => fileURLToPath(new URL(`../${folder}/`, import.meta.url)).replaceAll("\\", "/"))

/** Lets tests on Effect 3 import code that is written for Effect 4. */
export const translatedExamples: Plugin = {
  name: "translated examples",
  enforce: "pre",
  // after `npm run example:types`, the scheduler has links to Effect 4 and its vitest
  config: () => ({ resolve: { dedupe: ["effect", "vitest"] } }),
  transform: (code, id) =>
    folders.some((folder) => id.startsWith(folder)) ? { code: codeForEffect3(code), map: null } : undefined
}
