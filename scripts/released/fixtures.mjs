// Reads what test/released keeps of the released versions.
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

export const fixtures = fileURLToPath(new URL("../../test/released", import.meta.url))

/** Reads lines of the form `key: word word` as pairs of a key and its words. */
export const listed = (name) =>
  readFileSync(join(fixtures, name), "utf8").trim().split("\n").map((line) => {
    const [key, words] = line.split(":")
    return [key, words.split(" ").slice(1)]
  })
