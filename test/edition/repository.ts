import { fileURLToPath } from "node:url"

/** The root of the repository, also for the copy of a test in effect4/build. Its `dist` is the package for Effect 3. */
export const repository = fileURLToPath(new URL("../../", import.meta.url).href.replace(/effect4\/build\/$/, ""))

/** The folder with the packages of the edition that runs. */
export const packages = fileURLToPath(
  new URL("../../node_modules", import.meta.url).href.replace(/(?<=effect4\/)build\/(?=node_modules$)/, "")
)
