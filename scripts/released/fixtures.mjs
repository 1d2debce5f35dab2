// The folder in which test/released keeps the files of each release.
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { brotliCompressSync } from "node:zlib"

export const fixtures = fileURLToPath(new URL("../../test/released", import.meta.url))

/** Writes a compressed file of a release. */
export const pack = (commit, name, content) => {
  const packed = brotliCompressSync(content)
  mkdirSync(join(fixtures, commit), { recursive: true })
  writeFileSync(join(fixtures, commit, name), packed)
  console.log(`${name}: ${packed.length} bytes`)
}
