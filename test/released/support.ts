/** What the scripts `release-fixture.mjs` and `release-nodes.mjs` packed. */
import { existsSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { brotliDecompressSync } from "node:zlib"

const here = fileURLToPath(new URL(".", import.meta.url))

/** The commits that have written the data of `contents.ts`. */
export const versions = readdirSync(here).filter((name) => existsSync(join(here, name, "data.json.br")))

const unpacked = (version: string, file: string) => brotliDecompressSync(readFileSync(join(here, version, file)))

/** The bytes of a file in base 64, or its start if only zeros follow up to `length`. */
type Content = string | { readonly start: string; readonly length: number }

/** Writes the data folders of a version into a folder. */
export const unpackData = (version: string, folder: string, archive = "data.json.br"): void => {
  const files = JSON.parse(unpacked(version, archive).toString()) as Readonly<Record<string, Content>> // by path
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), Buffer.from(typeof content === "string" ? content : content.start, "base64"))
    if (typeof content !== "string") truncateSync(join(folder, path), content.length)
  }
}

/** Writes node.fixture.mjs with a version and its Effect as one program, and gives its path. */
export const unpackNodes = (version: string, folder: string): string => {
  const path = join(folder, `nodes-${version}.mjs`)
  writeFileSync(path, unpacked(version, "nodes.mjs.br"))
  return path
}
