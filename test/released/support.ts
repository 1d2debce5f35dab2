/** What `scripts/release-fixture.mjs` packed. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { brotliDecompressSync } from "node:zlib"

const here = fileURLToPath(new URL(".", import.meta.url))

/** The commits that have written the data of `contents.ts`. */
export const versions = readdirSync(here).filter((name) => existsSync(join(here, name, "data.json.br")))

const unpacked = (version: string, file: string) => brotliDecompressSync(readFileSync(join(here, version, file)))

/** Writes the data folders of a version into a folder. */
export const unpackData = (version: string, folder: string, archive = "data.json.br"): void => {
  const files = JSON.parse(unpacked(version, archive).toString()) as Readonly<Record<string, string>> // by path, in base 64
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), Buffer.from(content, "base64"))
  }
}

/** Writes the program of a version, which knows `synod node` only, and gives its path. */
export const unpackNode = (version: string, folder: string): string => {
  const path = join(folder, `synod-${version}.mjs`)
  writeFileSync(path, unpacked(version, "node.mjs.br"))
  return path
}
